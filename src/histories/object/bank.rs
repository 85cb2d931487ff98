//! The bank: transfers move money between accounts, and a read returns all balances.
//!
//! The total balance is conserved. A history seldom records the initial balances, so the first read
//! that takes effect determines them. A balance may be negative, and a refused transfer counts as a
//! failed call.

use std::collections::BTreeMap;
use std::marker::PhantomData;

use serde::{Deserialize, Serialize};

use super::{Object, Shortcut, Value};
use crate::call::Call;

/// A bank whose accounts are identified by values of type `A`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Bank<A>(PhantomData<A>);

/// The non-zero balances, sorted by account.
pub type Balances<A> = Vec<(A, i64)>;

/// An operation on a bank.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op<A> {
    /// Moves an amount from the first account to the second.
    Transfer(A, A, i64),
    /// Reads all balances. The operation carries the balances once its response is known.
    Read(Option<Balances<A>>),
}

/// The total of the given balances.
pub fn sum<A>(balances: &Balances<A>) -> i128 {
    balances.iter().map(|(_, balance)| i128::from(*balance)).sum()
}

impl<A: Value> Object for Bank<A> {
    /// The balances, from the first read on.
    type State = Option<Balances<A>>;
    type Op = Op<A>;
    type Ret = Option<Balances<A>>;
    type Held = A;

    fn init(&self) -> Self::State {
        None
    }

    fn apply(&self, state: &mut Self::State, op: &Op<A>) -> Self::Ret {
        match (op, &mut *state) {
            (Op::Read(seen), None) => state.clone_from(seen),
            (Op::Transfer(from, to, amount), Some(balances)) => {
                let mut all: BTreeMap<A, i64> = balances.drain(..).collect();
                for (account, change) in [(from, amount.wrapping_neg()), (to, *amount)] {
                    let balance = all.entry(account.clone()).or_default();
                    *balance = balance.wrapping_add(change);
                }
                balances.extend(all.into_iter().filter(|(_, balance)| *balance != 0));
            }
            _ => (),
        }
        matches!(op, Op::Read(_)).then(|| state.clone())?
    }

    fn could_be_wrong(&self, calls: &[Call<Self::Op, Self::Ret>]) -> bool {
        calls.iter().filter(|call| matches!(call.ret, Some(Some(_)))).nth(1).is_some()
    }

    fn reads(&self, op: &Op<A>) -> bool {
        *op == Op::Read(None)
    }

    fn state_in_words(state: &Self::State) -> String {
        let words = |all: &Balances<A>| format!("{:?}", BTreeMap::from_iter(all.iter().cloned()));
        state.as_ref().map_or("any balances".to_owned(), words)
    }

    fn shortcut(&self, calls: &[&Call<Op<A>, Self::Ret>]) -> Option<Shortcut> {
        let numbered = calls.iter().enumerate();
        different_sums(
            numbered.filter_map(|(place, call)| Some((place, call.ret.as_ref()?.as_ref()?))),
        )
    }
}

/// Two reads whose balances have different sums. Each read comes with its place among the calls.
pub(super) fn different_sums<'a, A: 'a>(
    reads: impl Iterator<Item = (usize, &'a Balances<A>)>,
) -> Option<Shortcut> {
    let mut sums = reads.map(|(place, balances)| (place, sum(balances)));
    let (first, one) = sums.next()?;
    let (second, other) = sums.find(|(_, sum)| *sum != one)?;
    let why = format!("The sum of all balances is {one} in one read, and {other} in another.");
    Some(Shortcut::Contradiction(vec![first, second], why))
}
