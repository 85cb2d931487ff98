//! How counterexamples show master-slave replication.
//!
//! The monitor asks for the replicas' log positions and promotes one of them, and a master
//! replicates its log. A state is shown flat, with the fields of its disk first. Only a master has
//! the lengths that its slaves have acknowledged, and open calls.

use seedbed::{Shown, show};

use crate::words::{log, position, positions};

use super::{Copy, Disk, MasterSlave, Monitor, Msg, Reign, Replica, Timer};

pub fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Hello | Msg::RollCall => Shown::debug(msg),
        Msg::Ask(new_epoch) => show!(PositionRequest { new_epoch }),
        Msg::Answer(new_epoch, has) => show!(PositionReply { new_epoch, has: position(has) }),
        Msg::Lead(epoch, members) => show!(Promote { epoch, members }),
        Msg::Log(epoch, log) => show!(Replicate { epoch, log }),
        Msg::Ack(epoch, log_length) => show!(Ack { epoch, log_length }),
    }
}

pub fn timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Failover => show!("failover timer"),
        Timer::Degrade(call) => show!("replication timeout" { call }),
    }
}

pub fn disk(disk: &Disk) -> Shown {
    match disk {
        Disk::Empty => show!(Empty),
        Disk::Monitor(reign) => monitor(reign),
        Disk::Replica(copy) => replica(copy),
    }
}

pub fn state(state: &MasterSlave) -> Shown {
    match state {
        MasterSlave::Monitor(Monitor { reign, answers }) => {
            monitor(reign).field("positions", &positions(answers))
        }
        MasterSlave::Replica(Replica { copy, lead }) => replica(copy)
            .field("is_master", &lead.is_some())
            .optional("acked_length", lead.as_ref().map(|lead| &lead.slaves))
            .optional("open_calls", lead.as_ref().map(|lead| &lead.open)),
    }
}

fn monitor(Reign { epoch, master, members }: &Reign) -> Shown {
    show!(Monitor { epoch, master, members })
}

fn replica(copy: &Copy) -> Shown {
    show!(Replica { epoch: copy.epoch, log_epoch: copy.log_epoch, log: log(&copy.log) })
}
