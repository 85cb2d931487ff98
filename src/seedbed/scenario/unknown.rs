//! Replies that mean an unknown outcome, such as an error after a timeout.

use std::any::Any;
use std::sync::Arc;

use seedbed_engine::machines::downcast;

use crate::protocol::Protocol;

use super::{Entry, Property, Record, Scenario};

type IsUnknown<P> = Arc<dyn Fn(&<P as Protocol>::Op, &<P as Protocol>::Ret) -> bool + Send + Sync>;

impl<P: Protocol> Scenario<P> {
    /// Declares which replies mean an unknown outcome: the call may take effect at any later time,
    /// or never. This is Jepsen's `:info`.
    ///
    /// Every property of the history then sees such a call as pending, and its translation gets no
    /// return value for it. The client's other calls keep their program order, and the call itself
    /// is ordered only by the time of its invocation. Workloads and monitors still see the reply. A
    /// [final call](Self::final_calls) with such a reply has no result. A protocol can instead end
    /// the call with [`give_up`](crate::protocol::Context::give_up).
    #[doc(alias("indeterminate", "info", "timeout"))]
    pub fn unknown_if(
        mut self,
        is_unknown: impl Fn(&P::Op, &P::Ret) -> bool + Send + Sync + 'static,
    ) -> Self {
        let is_unknown: IsUnknown<P> = Arc::new(is_unknown);
        let (declared, erased) = (self.declare(), Arc::clone(&is_unknown));
        let for_final_calls =
            move |op: &dyn Any, ret: &dyn Any| erased(downcast(op), downcast(ret));
        declared.hooks.unknown_replies.push(Arc::new(for_final_calls));
        declared.last_changes.push(Arc::new(move |draft| {
            Self::of_draft(draft).hide_replies(&is_unknown);
        }));
        self
    }

    /// Makes each property of the history see the calls with these replies as pending.
    fn hide_replies(&mut self, is_unknown: &IsUnknown<P>) {
        for property in self.properties.iter_mut().chain(&mut self.set_aside) {
            let Property::History(_, _, judge) = property else { continue };
            let (plain, is_unknown) = (Arc::clone(judge), Arc::clone(is_unknown));
            *judge = Arc::new(move |record: &Record<'_, P>| {
                let mut unknown = record.unknown.to_vec();
                for (place, Entry { op, ret, .. }) in record.unwatched_entries().enumerate() {
                    if ret.is_some_and(|ret| is_unknown(op, ret)) {
                        unknown.push(place);
                    }
                }
                plain(&record.with_unknown(&unknown))
            });
        }
    }
}
