//! The tests of the testbed: the rules of a world, the engines against each other, programs that
//! its users write, and the rules of the house.

#![allow(deprecated, reason = "these tests also cover the released `CheckReport::file`")]

#[cfg(all(target_os = "linux", not(madsim)))]
compile_error!(
    "the test targets need `--cfg madsim`, which .cargo/config.toml sets; an environment RUSTFLAGS \
     replaces it: unset RUSTFLAGS, or add `--cfg madsim` to it"
);

mod both_searches;
mod busy_worlds;
mod check;
mod clients;
mod connections;
mod dependencies;
mod end_to_end;
mod exports;
mod files;
mod first_protocol;
#[cfg(madsim)]
mod go_programs;
mod hashing;
mod house;
mod interface;
mod links;
mod liveness;
mod manual;
mod oracle;
mod properties;
mod random;
mod random_cases;
mod randomness;
mod semantics;
mod simulate;
mod sockets;
mod stateright;
mod toys;
mod trace;
mod user_crate;

use std::path::Path;

/// The repository.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the tests are in a folder of it")
}

/// Stands for the tests of `go_programs`, which compile only with madsim.
#[cfg(not(madsim))]
#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn all_go_programs() {
    panic!("this build has no madsim");
}
