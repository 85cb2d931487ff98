//! What a setting has no effect without. `validation` tests these requirements.

use std::fmt;

/// What a setting means nothing without.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "their texts say it")]
pub enum Requirement {
    Clocks,
    Drift,
    NoClocks,
    Horizon,
    Jump,
    Jumps,
    Delay,
    AnyDelay,
    Unordered,
    Partitions,
    Heals,
    Crashes,
    Pauses,
    Cancels,
    Others,
    Clients,
    Workload,
    Rare,
    Servers,
    WaitingClients,
    NodeFaults,
    LinkFaults,
    PlannedFaults,
    FinalCalls,
    BoundedFinalPhase,
    Files,
    PowerLosses,
    Connections,
    Sockets,
    IdleEnds,
    Library,
}

/// What is missing, as a setting if there is one.
impl fmt::Display for Requirement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Requirement::Clocks => "`clocks=perfect` (or `bounded`)",
            Requirement::Drift => "`clocks=bounded`",
            Requirement::NoClocks => "`clocks=asynchronous`",
            Requirement::Horizon => "`horizon`",
            Requirement::Jump => "`jump`",
            Requirement::Jumps => "`jumps`",
            Requirement::Delay => "`delay`",
            Requirement::AnyDelay => "unbounded message delays",
            Requirement::Unordered => "`links=unordered`",
            Requirement::Partitions => "`partitions`",
            Requirement::Heals => "`lasting=false`",
            Requirement::Crashes => "`crashes`",
            Requirement::Pauses => "`pauses`",
            Requirement::Cancels => "`cancels`",
            Requirement::Others => "a second node",
            Requirement::Clients => "`clients`",
            Requirement::Workload => "a workload that makes calls",
            Requirement::Rare => "timers that the scenario declares rare",
            Requirement::Servers => "servers in the scenario",
            Requirement::WaitingClients => "`clients` that are not eager",
            Requirement::NodeFaults => "`crashes`, `pauses` or `jumps`",
            Requirement::LinkFaults => "`losses`, `duplicates` or `partitions`",
            Requirement::PlannedFaults => "`crashes`, `pauses`, `partitions` or `jumps`",
            Requirement::FinalCalls => "a final workload (`Scenario::final_calls`)",
            Requirement::BoundedFinalPhase => "a final phase, `clocks` and `delay`",
            Requirement::Files => "files (`Scenario::files`)",
            Requirement::PowerLosses => "files and `power_losses`",
            Requirement::Connections => "connections (`connections=true` or `Scenario::sockets`)",
            Requirement::Sockets => "sockets (`Scenario::sockets`)",
            Requirement::IdleEnds => "sockets, or connections and `clocks`",
            Requirement::Library => "a library (`library::Adapter`)",
        })
    }
}
