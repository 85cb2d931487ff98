//! Runs a command under the default restrictions of a container: `confine ENGINE COMMAND`.

#[cfg(supervised)]
mod profile;

#[cfg(supervised)]
fn main() -> Result<(), String> {
    use std::os::unix::process::CommandExt;

    use profile::Engine;

    let words = Vec::from_iter(std::env::args().skip(1));
    let (engine, program, arguments) = match &words[..] {
        [engine, program, rest @ ..] if engine == "docker" => (Engine::Docker, program, rest),
        [engine, program, rest @ ..] if engine == "docker20" => (Engine::Docker20, program, rest),
        [engine, program, rest @ ..] if engine == "podman" => (Engine::Podman, program, rest),
        _ => return Err("usage: confine docker|docker20|podman COMMAND...".to_owned()),
    };
    profile::confine(engine);
    Err(format!("{program}: {}", std::process::Command::new(program).args(arguments).exec()))
}

#[cfg(not(supervised))]
fn main() -> Result<(), String> {
    Err("this command needs Linux on x86-64 or arm64".to_owned())
}
