//! How a client says that its step or its call has ended.

use std::fmt::Display;
use std::marker::PhantomData;

use serde::Serialize;
use serde_json::{Value, json};

use crate::node;

/// A moment at which a client is to do something. Call [`ok`](Reply::ok) if that has worked, and
/// otherwise drop the step.
pub type Step = Reply<()>;

/// The open end of a step or a call, whose result has the type `T`. The client gets its next one
/// when this one has ended.
///
/// If it is dropped, the outcome is *unknown*: the call may have had its effect, or may still have
/// it. That is right after a timeout, or when a connection breaks.
#[derive(Debug)]
pub struct Reply<T> {
    /// The answer that is sent when the reply is dropped.
    answer: Value,
    /// Whether the answer has a result. Without one, a history keeps the value of the request.
    has_result: bool,
    result: PhantomData<fn(T)>,
}

impl Reply<()> {
    pub(crate) fn without_result() -> Self {
        Reply { answer: json!({ "type": "info" }), has_result: false, result: PhantomData }
    }

    /// Ends the step or the call as a success.
    pub fn ok(self) {
        self.returns(());
    }
}

impl<T: Serialize> Reply<T> {
    #[cfg(feature = "history")]
    pub(crate) fn with_result() -> Self {
        Reply { answer: json!({ "type": "info" }), has_result: true, result: PhantomData }
    }

    /// Ends the call as a success, with this result.
    pub fn returns(mut self, result: T) {
        self.answer = if self.has_result {
            json!({ "type": "ok", "value": result })
        } else {
            json!({ "type": "ok" })
        };
    }

    /// Ends the step or the call as one that has certainly had no effect. A listing shows `error`.
    pub fn fail(mut self, error: impl Display) {
        self.answer = json!({ "type": "fail", "error": error.to_string() });
    }

    /// Ends the step or the call with an unknown outcome, as dropping it does. A listing shows
    /// `error`.
    pub fn unknown(mut self, error: impl Display) {
        self.answer["error"] = error.to_string().into();
    }
}

impl<T> Drop for Reply<T> {
    fn drop(&mut self) {
        node::report(&self.answer);
    }
}
