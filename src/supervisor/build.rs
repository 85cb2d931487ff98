//! Sets `cfg(supervised)` for the platforms that have a supervisor.

fn main() {
    let target = |key: &str| std::env::var(format!("CARGO_CFG_TARGET_{key}")).unwrap_or_default();
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(supervised)");
    let has_processor = ["x86_64", "aarch64"].contains(&target("ARCH").as_str());
    if target("OS") == "linux" && has_processor {
        println!("cargo::rustc-cfg=supervised");
    }
}
