//! The symmetry of single-decree Paxos, by which the model checker merges states.
//!
//! Clients are symmetric up to their ids and the values that they write. So renaming a client also
//! renames its calls and its value, wherever a state, a message or a disk contains them. Servers
//! are not symmetric, because their ids order the ballots.

use seedbed::judge::object::register::{Op, Ret};
use seedbed::scenario::{Interchange, Renaming};

use crate::synod::Acceptor;

use super::{Asked, Msg, Paxos, Proposal, Value};

impl Interchange for Paxos {
    fn renamed(&self, by: &Renaming) -> Self {
        let asked = |asked: Asked| {
            let (call, op) = (by.call(asked.call), Paxos::renamed_op(&asked.op, by));
            Asked { call, op, ..asked }
        };
        match self {
            Paxos::Server(synod) => Paxos::Server(synod.map(&|it| it.renamed(by))),
            Paxos::Client(waits) => Paxos::Client(waits.map(asked)),
        }
    }

    fn renamed_msg(msg: &Msg, by: &Renaming) -> Msg {
        match msg {
            Msg::Put(call, before, value) => Msg::Put(by.call(*call), *before, write(*value, by)),
            Msg::Get(call) => Msg::Get(by.call(*call)),
            Msg::PutOk(call) => Msg::PutOk(by.call(*call)),
            Msg::PutRefused(call) => Msg::PutRefused(by.call(*call)),
            Msg::GetOk(call, value) => Msg::GetOk(by.call(*call), write(*value, by)),
            Msg::Synod(msg) => Msg::Synod(msg.map(&|it| it.renamed(by))),
        }
    }

    fn renamed_disk(disk: &Acceptor<Proposal>, by: &Renaming) -> Acceptor<Proposal> {
        disk.map(&|it| it.renamed(by))
    }

    fn renamed_op(op: &Op<Value>, by: &Renaming) -> Op<Value> {
        match op {
            Op::Write(value) => Op::Write(write(*value, by)),
            Op::Read => Op::Read,
        }
    }

    fn renamed_ret(ret: &Ret<Value>, by: &Renaming) -> Ret<Value> {
        match ret {
            Ret::Value(value) => Ret::Value(write(*value, by)),
            Ret::Done => Ret::Done,
        }
    }
}

impl Proposal {
    fn renamed(&self, by: &Renaming) -> Self {
        let Proposal { call, client, value } = *self;
        Proposal { call: by.call(call), client: by.node(client), value: write(value, by) }
    }
}

/// Renames a value. Each client writes its own value, starting from 1.
fn write(value: Value, by: &Renaming) -> Value {
    value.checked_sub(1).map_or(0, |client| by.client(client.into()) as Value + 1)
}
