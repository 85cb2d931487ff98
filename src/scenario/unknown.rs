//! Replies that mean an unknown outcome, such as an error after a timeout.

use std::sync::Arc;

use crate::protocol::Protocol;

use super::{Entry, Property, Record, Scenario};

type IsUnknown<P> = Arc<dyn Fn(&<P as Protocol>::Op, &<P as Protocol>::Ret) -> bool + Send + Sync>;

impl<P: Protocol> Scenario<P> {
    /// Declares which replies mean an unknown outcome: the call may take effect at any later time,
    /// or never. This is Jepsen's `:info`.
    ///
    /// Every property of the history then sees such a call as pending, and its translation gets no
    /// return value for it. The client's other calls keep their program order, and the call itself
    /// is ordered only by the time of its invocation. Workloads, monitors and invariants still see
    /// the reply. A protocol can instead end the call with
    /// [`give_up`](crate::protocol::Context::give_up).
    ///
    /// Call this method outside of [`adapt`](Self::adapt), and after an `adapt` that adds a
    /// property of the history.
    #[doc(alias("indeterminate", "info", "timeout"))]
    pub fn unknown_if(
        self,
        is_unknown: impl Fn(&P::Op, &P::Ret) -> bool + Send + Sync + 'static,
    ) -> Self {
        let is_unknown: IsUnknown<P> = Arc::new(is_unknown);
        self.adapt(move |mut scenario| {
            scenario.hide_replies(&is_unknown);
            // `NAME@MODEL` replaces the properties later.
            if let Some((_, judge_by)) = &mut scenario.declare().profile {
                let (plain, is_unknown) = (Arc::clone(judge_by), Arc::clone(&is_unknown));
                *judge_by = Arc::new(move |draft, model| {
                    plain(draft, model);
                    Self::of_draft(draft).hide_replies(&is_unknown);
                });
            }
            scenario
        })
    }

    /// Makes each property of the history see the calls with these replies as pending.
    fn hide_replies(&mut self, is_unknown: &IsUnknown<P>) {
        for property in self.properties.iter_mut().chain(&mut self.set_aside) {
            let Property::History(_, _, judge) = property else { continue };
            let (plain, is_unknown) = (Arc::clone(judge), Arc::clone(is_unknown));
            *judge = Arc::new(move |record: &Record<'_, P>| {
                let mut unknown = record.unknown.to_vec();
                for (place, Entry { op, ret, .. }) in record.entries().enumerate() {
                    if ret.is_some_and(|ret| is_unknown(op, ret)) {
                        unknown.push(place);
                    }
                }
                plain(&record.with_unknown(&unknown))
            });
        }
    }
}
