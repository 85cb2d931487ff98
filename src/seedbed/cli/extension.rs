//! Further commands from another package, and what they share with the built-in ones.
//!
//! `seedbed test` is such a command, so that users of this library don't build its supervisor.

use std::ops::Range;

use clap::{ArgMatches, Command};
pub use seedbed_support::in_order::in_order;

use crate::report::document::Section;

use super::args::Shard;
#[doc(hidden)]
pub use super::args::{Explore, Export, Merge, New, Replay, Shrink};
pub use super::args::{Form, cores, page, size, threads};
pub use super::print::{coloured, say, verbatim, warn};

/// An addition to the command line.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Extension {
    /// Adds commands, and options of the built-in commands.
    pub augment: fn(Command) -> Command,
    /// Runs a command line, and returns its exit status or a usage error. `None` leaves it to the
    /// built-in commands.
    pub run: fn(&ArgMatches) -> Option<Result<u8, String>>,
    /// The sentence in which `list` says what a protocol is, by the name of its first scenario. A
    /// protocol with several parts has a sentence for the first scenario of each.
    pub summary: fn(&str) -> Option<&'static str>,
    /// The sections with which `guarantees.md` begins. Those of the problems follow.
    pub featured: fn() -> Vec<Section<'static>>,
    /// The heading under which the verdicts of all scenarios begin with the featured protocols.
    pub featured_heading: &'static str,
}

/// The extension that adds nothing.
impl Default for Extension {
    fn default() -> Self {
        Extension {
            augment: |command| command,
            run: |_| None,
            summary: |_| None,
            featured: Vec::new,
            featured_heading: "",
        }
    }
}

/// Parses the value of `--shard` into an index and the number of shards.
pub fn shard(text: &str) -> Result<(usize, usize), String> {
    seedbed_support::parse::parse_shard(text)
}

/// The part of a range of seeds that belongs to a shard.
pub fn seeds_of_shard((index, of): (usize, usize), all: &Range<u64>) -> Range<u64> {
    Shard { index, of }.seeds(all)
}

/// Parses the value of `--seeds`, whose end may be missing.
pub fn seeds(text: &str) -> Result<Range<u64>, String> {
    crate::simulate::seeds::parse_open_seeds(text)
}
