//! The unit tests of `seedbed`, of its engine and of the packages between them, which stand beside
//! the code that they test.
//!
//! These packages are compiled here as one crate, with debug assertions. So the tests of the
//! engines can build scenarios, and their searches also test what the packed encodings assert.

#![allow(dead_code, missing_docs, unused_imports, reason = "the packages' own builds find these")]

extern crate self as seedbed_engine;
extern crate self as seedbed_pages;
extern crate self as seedbed_runtime;
extern crate self as seedbed_stateright;
extern crate self as seedbed_traces;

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

/// The engine and `seedbed` both have a module of this name.
pub mod released {
    pub use crate::released_by_engine::*;
    pub(crate) use crate::seedbed::released::*;
}

#[path = "../../src/pages/lib.rs"]
mod pages;
#[path = "../../src/runtime/lib.rs"]
pub mod runtime;
#[path = "../../src/seedbed/lib.rs"]
mod seedbed;
#[path = "../../src/stateright/lib.rs"]
pub mod stateright;
#[path = "../../src/traces/lib.rs"]
mod traces;

// The paths of each package begin at this crate's root.
pub use self::pages::*;
pub use self::seedbed::*;
use self::stateright::{WorldModel, gate, violation_text};
pub use self::traces::*;

/// Stands for the tests of `runtime::tests`, which compile only with madsim.
#[cfg(not(madsim))]
#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn all_tests_of_the_runtime() {
    panic!("this build has no madsim");
}
