//! stateright's `LinearizabilityTester` and `SequentialConsistencyTester` as a second judge of
//! histories. They share only the object's `init` and `apply` with seedbed's judges.

use stateright::semantics::{
    ConsistencyTester, LinearizabilityTester, SequentialConsistencyTester, SequentialSpec,
};

use crate::world::second_judge::{Interval, IsLegal, Order, SecondJudge};

/// A judge that uses stateright's testers.
pub(super) fn judge() -> SecondJudge {
    SecondJudge::new("stateright's tester", is_consistent)
}

/// A sequential object whose operations are the indices of a history's calls. Its state is the
/// sequence of calls that it has executed.
#[derive(Clone)]
struct Replay<'a> {
    executed: Vec<usize>,
    is_legal: IsLegal<'a>,
}

impl SequentialSpec for Replay<'_> {
    type Op = usize;
    /// Whether the call gets its recorded response.
    type Ret = bool;

    fn invoke(&mut self, call: &usize) -> bool {
        self.executed.push(*call);
        (self.is_legal)(&self.executed)
    }
}

/// At equal times, an invocation comes before a response: the two calls are concurrent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Invocation,
    Response,
}

fn is_consistent(calls: &[Interval], order: Order, is_legal: IsLegal<'_>) -> bool {
    let object = Replay { executed: Vec::new(), is_legal };
    match order {
        Order::RealTime => accepts(LinearizabilityTester::new(object), calls),
        Order::Program => accepts(SequentialConsistencyTester::new(object), calls),
    }
}

fn accepts<'a>(mut tester: impl ConsistencyTester<u32, Replay<'a>>, calls: &[Interval]) -> bool {
    let mut events = std::collections::BTreeSet::new();
    for (index, call) in calls.iter().enumerate() {
        events.insert((call.invoked, Event::Invocation, index));
        events.extend(call.returned.map(|time| (time, Event::Response, index)));
    }
    for (_, event, index) in events {
        let process = calls[index].process;
        let recorded = match event {
            Event::Invocation => tester.on_invoke(process, index),
            Event::Response => tester.on_return(process, true),
        };
        recorded.expect("a process makes one call at a time");
    }
    tester.is_consistent()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Call 0 writes a register, and call 1 reads the initial value.
    fn stale_read(write_returns: Option<u64>, order: Order) -> bool {
        let write = Interval { process: 0, invoked: 0, returned: write_returns };
        let read = Interval { process: 1, invoked: 2, returned: Some(3) };
        is_consistent(&[write, read], order, &|sequence| sequence != [0, 1])
    }

    #[test]
    fn a_stale_read_is_sequentially_consistent_but_not_linearizable() {
        assert!(!stale_read(Some(1), Order::RealTime));
        assert!(stale_read(Some(1), Order::Program));
        assert!(stale_read(Some(3), Order::RealTime), "the calls overlap");
        assert!(stale_read(None, Order::RealTime), "the write is pending");
    }
}
