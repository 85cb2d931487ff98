//! The command `cargo seedbed`.

fn main() -> std::process::ExitCode {
    cargo_seedbed::main()
}
