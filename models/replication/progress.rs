//! A progress property for scenarios in which the protocol has no reason to refuse a call.
//!
//! A call violates it if it fails, ends with an unknown outcome, or returns a result that the
//! scenario does not accept. The monitor looks only at calls that end, so it does not detect one
//! that blocks forever. It makes no exception for faults.

use seedbed::prelude::*;
use seedbed::scenario::Property;

pub const SUCCEEDS: &str = "every call succeeds";

/// Requires that every call that ends has a result, and that `is_success` accepts the result.
pub fn calls_succeed<P: Protocol>(is_success: fn(&P::Ret) -> bool) -> Property<P> {
    Property::<P>::monitor(SUCCEEDS, (), move |(), event, _| match event {
        Event::Ended(_, Outcome::Ok(ret)) if is_success(ret) => Ok(()),
        Event::Ended(call, Outcome::Ok(ret)) => Err(format!("{call} returns {}", P::show_ret(ret))),
        Event::Ended(call, outcome) => Err(format!("{call} ends with {outcome:?}")),
        _ => Ok(()),
    })
}
