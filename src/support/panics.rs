//! The payloads of panics.

use std::any::Any;

/// The message of a caught panic, if it has one.
pub fn panic_message(payload: &(dyn Any + Send)) -> Option<&str> {
    let formatted = payload.downcast_ref::<String>().map(String::as_str);
    formatted.or_else(|| payload.downcast_ref::<&str>().copied())
}
