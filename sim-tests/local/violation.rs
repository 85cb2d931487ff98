//! Ends an execution that violates a property.

use std::panic::panic_any;

use super::trace;

/// The panic of a program that violates a property.
pub struct Broken(pub &'static str);

/// Ends the execution, because it violates this property.
pub fn breaks(property: &'static str) -> ! {
    trace::abandon();
    panic_any(Broken(property));
}

/// Checks a property.
pub fn always(property: &'static str, holds: bool) {
    if !holds && !trace::is_abandoned() {
        breaks(property);
    }
}
