//! The unit tests of `seedbed` and `seedbed-engine`, which stand beside the code that they test.
//!
//! Both packages are compiled here as one crate, with debug assertions. So the tests of the engines
//! can build scenarios, and their searches also test what the packed encodings assert.

#![allow(dead_code, missing_docs, unused_imports, reason = "the packages' own builds find these")]

extern crate self as seedbed_engine;

#[path = "../../src/engine/check/mod.rs"]
pub mod check;
#[path = "../../src/engine/machines/mod.rs"]
pub mod machines;
#[path = "../../src/engine/process/mod.rs"]
pub mod process;
#[path = "../../src/engine/protocol/mod.rs"]
pub mod protocol;
#[path = "../../src/engine/simulate/mod.rs"]
pub mod simulate;
#[path = "../../src/engine/world/mod.rs"]
pub mod world;

#[path = "../../src/engine/released/mod.rs"]
mod released_by_engine;

/// Both packages have a module of this name.
pub mod released {
    pub use crate::released_by_engine::*;
    pub(crate) use crate::seedbed::released::*;
}

#[path = "../../src/seedbed/lib.rs"]
mod seedbed;

pub use seedbed::*;

/// Stands for the tests of `runtime::tests`, which compile only with madsim.
#[cfg(not(madsim))]
#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn all_tests_of_the_runtime() {
    panic!("this build has no madsim");
}
