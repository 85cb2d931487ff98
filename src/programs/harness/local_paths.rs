//! Keeps the paths of its author's machine out of a trace's file.
//!
//! Such paths can be anywhere in a trace: in commands, variables, logs and backtraces. So the text
//! of the file has a placeholder for the checkout, and one for the home folder. A reader puts its
//! own folders in their place.

use std::env;
use std::path::{MAIN_SEPARATOR, Path, PathBuf};

const CHECKOUT: &str = "${seedbed.checkout}";
const HOME: &str = "${seedbed.home}";
/// How each placeholder begins.
const PREFIX: &str = "${seedbed.";
/// The placeholder for a `PREFIX` that is the user's own text.
const ESCAPED_PREFIX: &str = "${seedbed.}";

/// The most paths of a trace by which a reader recognises its checkout.
const PROBES_MAX: usize = 20;

fn is_in_name(letter: char) -> bool {
    letter.is_alphanumeric() || "-_.".contains(letter)
}

/// The text of `folder` with slashes, but without a last one; `None` if it is not absolute, or if
/// JSON or TOML would have to escape it.
fn text_of(folder: &Path) -> Option<String> {
    if !folder.is_absolute() {
        return None;
    }
    let text = folder.to_str()?.replace(MAIN_SEPARATOR, "/");
    let is_plain = !text.contains(|letter: char| letter.is_control() || "\"\\".contains(letter));
    is_plain.then(|| text.trim_end_matches('/').to_owned())
}

/// The root of the repository in which `folder` is, or else that of its Cargo workspace, or else
/// `folder` itself.
fn checkout_of(folder: &Path) -> &Path {
    let with = |name: &'static str| folder.ancestors().filter(move |it| it.join(name).exists());
    with(".git").chain(with("Cargo.lock")).next().unwrap_or(folder)
}

/// Whether a path can begin after the text `before`: after a separator, an escape such as `\n`, a
/// terminal's control sequence, an option such as `-I`, an ellipsis, or a non-ASCII letter.
fn begins_path(before: &str) -> bool {
    let (rest, word) = before.split_at(before.trim_end_matches(is_in_name).len());
    let is_control = word.trim_start_matches(|it: char| it.is_ascii_digit()).len() == 1;
    match rest.chars().next_back() {
        Some('/') => word.is_empty(),
        Some('\\') if word.len() == 1 || word.len() == 5 && word.starts_with("u00") => true,
        Some('[' | '(' | ';') if is_control => true,
        _ if rest.ends_with(CHECKOUT) || rest.ends_with(HOME) => false,
        _ => {
            let is_prose = word.ends_with("...") || !word.ends_with(|it: char| it.is_ascii());
            is_prose || word.starts_with('-')
        }
    }
}

/// Whether `folder` and the text `after` it are a path in that folder. A short name such as `/app`
/// may also be a key or a URL, so the name of an existing entry must follow it.
fn is_path_in(folder: &str, after: &str) -> bool {
    let is_short = folder.rfind('/') == Some(0);
    let Some(rest) = after.strip_prefix('/') else {
        return !is_short && !after.trim_start_matches('.').starts_with(is_in_name);
    };
    let name = rest.split(|letter| !is_in_name(letter)).next().unwrap_or_default();
    !is_short || !name.is_empty() && Path::new(folder).join(name).exists()
}

/// Replaces `folder` by `placeholder` in the text `json`, wherever a path begins with that folder.
fn replace_folder(json: &str, folder: &str, placeholder: &str) -> String {
    let mut replaced = String::new();
    let mut copied = 0;
    for (start, _) in json.match_indices(folder) {
        if begins_path(&json[..start]) && is_path_in(folder, &json[start + folder.len()..]) {
            replaced.extend([&json[copied..start], placeholder]);
            copied = start + folder.len();
        }
    }
    replaced + &json[copied..]
}

fn hide(json: &str, checkout: &Path, home: &Path) -> String {
    let mut folders = [(checkout, CHECKOUT), (home, HOME)];
    if home.starts_with(checkout) {
        folders.reverse();
    }
    let of_shell = PathBuf::from(env::var_os("PWD").unwrap_or_default());
    let mut json = json.replace(PREFIX, ESCAPED_PREFIX);
    for (folder, placeholder) in folders {
        // The folder may be reached through a symbolic link, and programs print either form.
        let real = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
        let leads_there = |path: &&Path| path.canonicalize().is_ok_and(|it| it == real);
        let forms = [&real, folder].into_iter().chain(of_shell.ancestors().find(leads_there));
        let is_on_all_machines = |text: &str| ["", "/tmp"].contains(&text);
        for text in forms.filter_map(text_of).filter(|it| !is_on_all_machines(it)) {
            json = replace_folder(&json, &text, placeholder);
        }
    }
    json
}

fn fill(json: &str, checkout: &Path, home: &Path) -> String {
    let mut json = json.to_owned();
    for (folder, placeholder) in [(checkout, CHECKOUT), (home, HOME)] {
        if let Some(text) = text_of(folder) {
            json = json.replace(placeholder, &text);
        }
    }
    json.replace(ESCAPED_PREFIX, PREFIX)
}

/// The text `json` of a trace, with placeholders for the home folder and for the checkout in which
/// `folder` is.
pub fn without_local_paths(json: &str, folder: &Path) -> String {
    hide(json, checkout_of(folder), &env::home_dir().unwrap_or_default())
}

/// The text `json` of the trace at `path`, with this machine's folders for its placeholders.
///
/// The checkout is the folder that has most of the files which the trace names, among those above
/// the working directory and above the trace.
pub fn with_local_paths(json: &str, path: &Path) -> String {
    let here = env::current_dir().unwrap_or_default();
    let path = path.canonicalize().unwrap_or_default();
    let named = json.split(CHECKOUT).skip(1).take(PROBES_MAX);
    let named = named.filter_map(|rest| rest.strip_prefix('/')?.split(['"', '\\']).next());
    let named = Vec::from_iter(named);
    let missing = |folder: &&Path| named.iter().filter(|it| !folder.join(it).exists()).count();
    let candidates =
        [checkout_of(&here)].into_iter().chain(here.ancestors()).chain(path.ancestors());
    let checkout = candidates.min_by_key(missing).unwrap_or(&here);
    fill(json, checkout, &env::home_dir().unwrap_or_default())
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn only_whole_paths_move_to_the_readers_folders() {
        let checkout = Path::new("/users/a/bank");
        let home = Path::new("/users/a/");
        for (text, elsewhere) in [
            ("/users/a/bank/x:/users/a/lib", "/ci/x:/runner/lib"),
            (
                r#""at\n/users/a/bank" -I/users/a, in /users/a."#,
                r#""at\n/ci" -I/runner, in /runner."#,
            ),
            ("/users/a/banker file:///users/a", "/runner/banker file:///runner"),
            (r"\u001b[1;2m/users/a", r"\u001b[1;2m/runner"),
            (r"\u001b[K/users/a\u0000/users/a", r"\u001b[K/runner\u0000/runner"),
            ("at.../users/a 在/users/a {}/users/a", "at.../runner 在/runner {}/runner"),
            ("/users/a/bank/users/a", "/ci/users/a"),
            ("/users/ab /old/users/a /users/a.b", "/users/ab /old/users/a /users/a.b"),
            ("${seedbed.home} ${seedbed.}", "${seedbed.home} ${seedbed.}"),
        ] {
            let stored = hide(text, checkout, home);
            assert_eq!(fill(&stored, checkout, home), text);
            assert_eq!(fill(&stored, "/ci".as_ref(), "/runner".as_ref()), elsewhere);
        }
    }

    #[test]
    fn a_container_may_have_short_folders() {
        let stored = hide("/usr/bin/env /usr/key /tmp/a", "/usr".as_ref(), "/tmp".as_ref());
        assert_eq!(stored, "${seedbed.checkout}/bin/env /usr/key /tmp/a");
        let text = "GET /usr answers, /usr?x=1 /usr/* /usr/a.b";
        assert_eq!(hide(text, "/usr".as_ref(), "/tmp".as_ref()), text);
        assert_eq!(
            fill("${seedbed.home}/a ${seedbed.checkout}", "/tmp".as_ref(), "/".as_ref()),
            "/a /tmp"
        );
    }
}
