//! A workspace with each kind of target and harness, and the ways in which its tests are run.

use crate::project::Project;

const MANIFEST: &str = r#"
workspace.members = ["member", "macros", "odd"]
package = { name = "root", edition = "2024" }
features.extra = []
profile.dev = { incremental = false, debug = false }
profile.unchecked = { inherits = "dev", debug-assertions = false }
example = [{ name = "tested", test = true }]
test = [
    { name = "lists_apart", path = "custom.rs", harness = false },
    { name = "lists_like_libtest", path = "custom.rs", harness = false },
    { name = "optional", required-features = ["extra"] },
    { name = "serial", test = false },
]
"#;

/// A package whose harnesses break the rules of nextest.
const ODD_MANIFEST: &str = r#"
package = { name = "odd", edition = "2021" }
test = [
    { name = "lists_nothing", path = "../custom.rs", harness = false },
    { name = "lists_always", path = "../custom.rs", harness = false },
]
"#;

const BUILD_SCRIPT: &str = r#"
fn main() {
    println!("cargo::rustc-env=OF_BUILD=1");
    println!("cargo::rerun-if-changed=build.rs");
}
"#;

/// A program with the one test `name`, which has this `body`.
fn program(name: &str, body: &str) -> String {
    format!("include!(env!(\"MARK\")); tests! {{ fn {name}() {{ {body} }} }} fn main() {{}}")
}

pub fn workspace() -> Project {
    let project = Project::new();
    let start_binary =
        r#"std::process::Command::new(env!("CARGO_BIN_EXE_root")).status().unwrap();"#;
    let in_member = r#"assert!(std::env::current_dir().unwrap().ends_with("member"))"#;
    let runner = format!("target.{}-unknown-linux-gnu.runner = ['env']", std::env::consts::ARCH);
    for (path, text) in [
        ("Cargo.toml", MANIFEST),
        (".cargo/config.toml", "env.MARK = { value = 'mark.rs', relative = true }"),
        (".config/nextest.toml", "profile.default.junit.path = 'junit.xml'"),
        ("runner.toml", &runner),
        ("../prepared/seedbed's fixture", ""),
        // An included file can't have inner documentation.
        ("mark.rs", &include_str!("mark.rs").replace("//!", "//")),
        ("build.rs", BUILD_SCRIPT),
        ("custom.rs", include_str!("custom.rs")),
        ("src/lib.rs", include_str!("lib.rs")),
        ("src/main.rs", &program("of_the_binary", "")),
        ("tests/serial.rs", include_str!("serial.rs")),
        ("tests/outer.rs", &program("starts_the_binary", start_binary)),
        ("tests/optional.rs", &program("of_an_optional_target", "panic!()")),
        ("tests/empty.rs", ""),
        ("examples/tested.rs", &program("of_a_tested_example", "")),
        ("examples/untested.rs", &program("of_another_example", "panic!()")),
        ("benches/timing.rs", &program("of_a_benchmark", "")),
        ("member/Cargo.toml", "package = { name = 'member', edition = '2021' }"),
        ("member/src/lib.rs", &program("of_a_member", in_member)),
        (
            "macros/Cargo.toml",
            "package = { name = 'macros', edition = '2024' }\nlib.proc-macro = true",
        ),
        ("macros/src/lib.rs", &program("of_a_macro", "")),
        ("odd/Cargo.toml", ODD_MANIFEST),
        ("odd/tests/constructor.rs", include_str!("constructor.rs")),
    ] {
        project.write(path, text);
    }
    project
}

/// What a shell runs before the command, and the arguments of `cargo test`.
pub type Configuration = (&'static str, &'static str);

/// The configurations in which nextest agrees with `cargo test`.
pub const COMMON: &[Configuration] = &[
    ("", ""),
    ("", "--workspace --exclude odd"),
    ("", "-p member"),
    ("cd member;", ""),
    ("", "--manifest-path macros/Cargo.toml"),
    ("", "--all-targets"),
    ("", "--bins --examples"),
    ("", "--benches"),
    ("", "--test 'lists_*'"),
    ("", "--features extra"),
    ("", "--lib --release"),
    ("", "--lib --target-dir ../elsewhere"),
    ("CARGO_BUILD_BUILD_DIR=build", "--lib"),
    ("", "sum"),
    ("", "-- sum --exact"),
    ("", "-- panic größe"),
    ("", "--lib -- --skip sum --skip needs"),
    ("", "-- --ignored"),
    ("", "-- --include-ignored"),
    ("SETTING=1", "--lib needs"),
    ("", r#"--lib needs --config 'env.SETTING="1"'"#),
    (r#"TMPDIR="$PWD/../prepared""#, "--lib needs"),
    ("", "--lib --config runner.toml"),
    ("RUST_TEST_THREADS=1 NEXTEST_TEST_THREADS=1", "--test serial"),
];

/// The configurations that nextest refuses, or in which it runs other tests.
pub const WITHOUT_NEXTEST: &[Configuration] = &[
    ("", "--lib --profile unchecked"),
    ("", "--lib --message-format short"),
    ("", "--test serial -- --test-threads 1"),
    ("", "-p odd --test constructor"),
    ("", "-p odd --test lists_always"),
    ("", "-p odd --test lists_nothing"),
    ("", "-p odd --test lists_nothing -- --include-ignored"),
    ("", "-p odd slow -- --ignored"),
];
