//! The calls on a bank with numbered accounts, for the bank's own algorithms.

use seedbed_support::interner::Interner;

use crate::call::Call;
use crate::object::bank;
use crate::value::Value;

/// Every read is stored with a balance for each account, so there must be few.
const MOST_ACCOUNTS: usize = 128;

/// No sum of amounts and balances of at most this size overflows.
const LARGEST_AMOUNT: u64 = 1 << 32;

/// What a call does.
#[derive(PartialEq)]
pub(super) enum Effect {
    /// The amount is positive, and the accounts differ.
    Transfer { from: usize, to: usize, amount: i64 },
    /// The balance of each account.
    Read(Vec<i64>),
    /// The call neither changes nor shows a balance.
    Nothing,
}

pub(super) struct Entry {
    pub effect: Effect,
    pub invoked: u64,
    /// `u64::MAX` if the outcome is unknown.
    pub returned: u64,
}

pub(super) struct Ledger<'a> {
    pub accounts: Vec<&'a Value>,
    /// One entry for each call.
    pub entries: Vec<Entry>,
}

impl<'a> Ledger<'a> {
    /// Converts calls, unless there are too many accounts or an amount is too large. `operation`
    /// is `None` for a call that was refused.
    pub fn of<Op, Ret>(
        calls: &[&'a Call<Op, Ret>],
        operation: fn(&Op) -> Option<&bank::Op<Value>>,
    ) -> Option<Self> {
        let mut accounts = Interner::new(0);
        let mut id = |name| Some(accounts.id(name) as usize).filter(|id| *id < MOST_ACCOUNTS);
        let small = |amount: i64| (amount.unsigned_abs() <= LARGEST_AMOUNT).then_some(amount);
        let mut entries = Vec::with_capacity(calls.len());
        for call in calls {
            let effect = match operation(&call.op) {
                Some(bank::Op::Transfer(from, to, amount)) if from != to && *amount != 0 => {
                    let (from, to) = if *amount < 0 { (to, from) } else { (from, to) };
                    Effect::Transfer { from: id(from)?, to: id(to)?, amount: small(*amount)?.abs() }
                }
                Some(bank::Op::Read(Some(read))) => {
                    let mut balances = Vec::with_capacity(read.len());
                    for (name, balance) in read {
                        let account = id(name)?;
                        balances.resize(balances.len().max(account + 1), 0);
                        balances[account] = small(*balance)?;
                    }
                    Effect::Read(balances)
                }
                _ => Effect::Nothing,
            };
            let returned = call.returned.unwrap_or(u64::MAX);
            entries.push(Entry { effect, invoked: call.invoked, returned });
        }
        for entry in &mut entries {
            if let Effect::Read(balances) = &mut entry.effect {
                balances.resize(accounts.values.len(), 0);
            }
        }
        Some(Ledger { accounts: accounts.values, entries })
    }
}
