//! Tells the engine its level of optimisation, for which Rust has no `cfg`.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let level = std::env::var("OPT_LEVEL").unwrap_or_default();
    println!("cargo::rustc-env=SEEDBED_ENGINE_OPT_LEVEL={level}");
}
