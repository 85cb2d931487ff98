//! The bank that `seedbed judge` uses, with the checks of Jepsen's bank test.
//!
//! Every account in a read must have a balance. Unless overdrafts are allowed, no read may show a
//! negative balance, and no successful transfer may take more than the account holds.

mod guided;
mod ledger;
mod two_reads;

use serde::{Deserialize, Serialize};

use super::bank::{self, Balances, Bank};
use super::{Object, Shortcut};
use crate::call::Call;
use crate::value::Value;
use ledger::Ledger;

/// With fewer calls, the general search is fast, and finds a minimal counterexample.
const LONG: usize = 32;

/// A bank that checks its balances.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct CheckedBank {
    pub allows_negative_balances: bool,
}

/// An operation of [`Bank`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[doc(hidden)]
pub struct Op {
    pub plain: bank::Op<Value>,
    /// Whether the response says that a transfer was not done. A bank may refuse any.
    pub is_refused: bool,
}

/// The responses.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[doc(hidden)]
pub enum Ret {
    /// The response of [`Bank`].
    Plain(Option<Balances<Value>>),
    Refused,
    /// The call would leave a negative balance. No history has this response.
    Overdrawn,
    /// A read in which an account has `nil`. The bank never has this response.
    WithoutBalance {
        account: Value,
        read: Value,
    },
}

impl Ret {
    /// The balances that a read returned.
    pub fn balances(&self) -> Option<&Balances<Value>> {
        match self {
            Ret::Plain(balances) => balances.as_ref(),
            _ => None,
        }
    }
}

fn first_negative(balances: &Balances<Value>) -> Option<&(Value, i64)> {
    balances.iter().find(|(_, balance)| *balance < 0)
}

/// Whether an operation leads from a state to a negative balance.
fn overdraws(state: Option<&Balances<Value>>, op: &bank::Op<Value>) -> bool {
    match (op, state) {
        (bank::Op::Read(Some(seen)), None) => first_negative(seen).is_some(),
        (bank::Op::Transfer(from, to, amount), Some(balances)) if from != to => {
            let payer = if *amount < 0 { to } else { from };
            let entry = balances.iter().find(|(account, _)| account == payer);
            entry.map_or(0, |(_, balance)| balance.unsigned_abs()) < amount.unsigned_abs()
        }
        _ => false,
    }
}

impl CheckedBank {
    /// An order of a long history, or a contradiction where the search for one gives up.
    fn by_balances(&self, calls: &[&Call<Op, Ret>]) -> Option<Shortcut> {
        if calls.len() < LONG {
            return None;
        }
        let ledger = Ledger::of(calls, |op| (!op.is_refused).then_some(&op.plain))?;
        match guided::linearization(&ledger.entries, self.allows_negative_balances) {
            Ok(order) => Some(Shortcut::Order(order)),
            Err(suspect) => two_reads::contradiction(&ledger, suspect),
        }
    }

    /// Why a response is wrong in every state.
    pub fn flaw(&self, ret: &Ret) -> Option<String> {
        if let Ret::WithoutBalance { account, .. } = ret {
            return Some(format!("In a read, account {account:?} has nil, which is no balance."));
        }
        let balances = ret.balances().filter(|_| !self.allows_negative_balances)?;
        let (account, balance) = first_negative(balances)?;
        Some(format!(
            "In a read, account {account:?} has {balance}. If accounts may be overdrawn, say \
             `--negative-balances`."
        ))
    }
}

impl Object for CheckedBank {
    type State = Option<Balances<Value>>;
    type Op = Op;
    type Ret = Ret;
    type Held = Value;

    fn init(&self) -> Self::State {
        None
    }

    fn apply(&self, state: &mut Self::State, op: &Op) -> Ret {
        if op.is_refused {
            Ret::Refused
        } else if !self.allows_negative_balances && overdraws(state.as_ref(), &op.plain) {
            Ret::Overdrawn
        } else {
            Ret::Plain(Bank::default().apply(state, &op.plain))
        }
    }

    fn could_be_wrong(&self, calls: &[Call<Self::Op, Self::Ret>]) -> bool {
        let mut reads = calls.iter().filter_map(|call| call.ret.as_ref()?.balances());
        reads.clone().nth(1).is_some() && reads.any(|balances| !balances.is_empty())
    }

    fn reads(&self, op: &Op) -> bool {
        op.is_refused || Bank::default().reads(&op.plain)
    }

    fn state_in_words(state: &Self::State) -> String {
        Bank::state_in_words(state)
    }

    fn shortcut(&self, calls: &[&Call<Op, Ret>]) -> Option<Shortcut> {
        let responses = || {
            let numbered = calls.iter().enumerate();
            numbered.filter_map(|(place, call)| Some((place, call.ret.as_ref()?)))
        };
        let flawed = responses().find_map(|(place, ret)| Some((place, self.flaw(ret)?)));
        let reads = responses().filter_map(|(place, ret)| Some((place, ret.balances()?)));
        let flawed = flawed.map(|(place, why)| Shortcut::Contradiction(vec![place], why));
        flawed.or_else(|| bank::different_sums(reads)).or_else(|| self.by_balances(calls))
    }
}
