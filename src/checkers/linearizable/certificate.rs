//! Certificates, which are the results of the specialised algorithms.

use seedbed_support::sorting::SortByInteger;

/// The result of a specialised algorithm. Both variants are verified independently: an order by the
/// witness checker, and a contradiction by the general search. A wrong certificate therefore can't
/// cause a wrong verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Certificate {
    /// A linearization of the calls.
    Order(Vec<usize>),
    /// Calls that contradict each other by themselves.
    Contradiction(Vec<usize>),
}

/// Calls with their linearization points. Ties are broken by rank, and then by the order of
/// insertion.
#[derive(Debug, Default)]
pub struct Schedule(Vec<(u64, u8, usize)>);

impl Schedule {
    /// Places a call at its linearization point.
    pub fn place(&mut self, moment: u64, rank: u8, call: usize) {
        self.0.push((moment, rank, call));
    }

    /// All calls in their order.
    pub fn order(mut self) -> Certificate {
        self.0.sort_by_integer(|(moment, rank, _)| (*moment, *rank));
        Certificate::Order(self.0.into_iter().map(|(_, _, call)| call).collect())
    }
}
