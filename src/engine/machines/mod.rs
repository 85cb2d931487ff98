//! The [`Model`](crate::world::Model) of a scenario: its values by id, and the machines over them.
//!
//! Nothing here is generic over a protocol, so it is compiled once, and optimised even if the
//! protocol is not. What needs the protocol's types is behind two traits, [`Handlers`] and
//! [`LiveNodes`], which the package `seedbed` implements for each protocol.
//!
//! | file | contents |
//! |---|---|
//! | `table`, `values` | the interning tables |
//! | `handlers` | the typed part of a scenario |
//! | `definition` | the rest of a scenario |
//! | `interned` | the model checker's machine |
//! | `live` | the simulator's machine |
//! | `connected` | a machine that adds connections to either |
//! | `interface` | the model that the engines get, which makes these machines |

mod clock;
mod connected;
mod definition;
mod handlers;
mod interface;
mod interned;
mod live;
mod table;
mod values;

pub use definition::{
    Attempts, Codec, Codecs, Definition, Hooks, InputTest, Rename, Requirement, home, node_count,
};
pub use handlers::{
    Condition, Evaluation, Handlers, Interning, LiveNodes, LiveState, NodeState, States, Step,
};
pub use interned::Interned;
pub use table::{Erased, Table, downcast};
pub use values::{Sent, Values, number_sent, sent_index};
