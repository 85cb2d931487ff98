//! Keeps language runtimes from carrying files from one run to the next.

use std::io;
use std::path::Path;

/// The length to which the path of a node's cache is padded. The size of the environment decides
/// addresses, on which a run may depend, and the temporary folder differs between machines.
/// On Windows, leading slashes would change the meaning of the path.
const PATH_LENGTH: usize = if cfg!(unix) { 256 } else { 0 };

/// The folders in which Deno keeps its downloads.
#[cfg(unix)]
const DOWNLOADS: [&str; 4] = ["deps", "npm", "registries", "remote"];

/// Creates a node's own cache in the folder `cache`, unless that exists. Returns the environment
/// variables that keep the node's runtime from sharing files with other runs.
pub fn isolate(cache: &Path) -> io::Result<[(String, String); 2]> {
    if !cache.exists() {
        std::fs::create_dir(cache)?;
        #[cfg(unix)]
        link_downloads_of_deno(cache)?;
    }
    let cache = std::path::absolute(cache)?.display().to_string();
    let padding = "/".repeat(PATH_LENGTH.saturating_sub(cache.len()));
    Ok([
        // What Deno has compiled would make a run differ from the one before.
        ("DENO_DIR".to_owned(), padding + &cache),
        // A killed node would leave the pipes for a debugger behind, in /tmp.
        ("DOTNET_EnableDiagnostics".to_owned(), "0".to_owned()),
    ])
}

/// Links the downloads of the user's Deno into `cache`, because a node has no network.
#[cfg(unix)]
fn link_downloads_of_deno(cache: &Path) -> io::Result<()> {
    let within = |variable, path| Some(Path::new(&std::env::var_os(variable)?).join(path));
    let of_user = within("DENO_DIR", "")
        .or_else(|| within("XDG_CACHE_HOME", "deno"))
        .or_else(|| within("HOME", ".cache/deno"));
    for name in DOWNLOADS {
        if let Some(downloads) = of_user.as_ref().and_then(|it| it.join(name).canonicalize().ok()) {
            std::os::unix::fs::symlink(downloads, cache.join(name))?;
        }
    }
    Ok(())
}
