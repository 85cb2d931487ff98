//! What a step can do about named faults, power losses and its own process.

use crate::protocol::layers::{Circumstances, Layers};
use crate::protocol::notes::{self, Remark};
use crate::protocol::{Effect, NamedFault, Protocol};

use super::Context;

impl<'a, P: Protocol> Context<'a, P> {
    /// Sets the scenario's layers, and the circumstances of this step.
    #[doc(hidden)]
    pub fn within_layers(
        self,
        layers: &'a Layers,
        circumstances: Option<&'a mut Circumstances>,
    ) -> Self {
        Context { layers, circumstances, ..self }
    }
}

impl<P: Protocol> Context<'_, P> {
    /// Whether a named fault happens here. The model checker explores both answers while the
    /// fault's budget lasts, and the simulator plans the fault from its seed.
    ///
    /// The answer is false in the boots at the start of a run, and at nodes that may not fail.
    ///
    /// # Panics
    /// If the scenario does not declare the fault with
    /// `Scenario::fault_budget`.
    #[doc(alias("failpoint", "buggify", "inject"))]
    pub fn fails(&mut self, fault: NamedFault) -> bool {
        self.fails_in_series(fault, 0)
    }

    /// Whether `fault` happens here, as with `fails`. The opportunity is counted in the series
    /// whose ordinals begin with `first`.
    pub(crate) fn fails_in_series(&mut self, fault: NamedFault, first: u16) -> bool {
        let Some(index) = self.layers.fault_id(fault.name) else {
            panic!("the scenario has no fault `{}`: declare it with `fault_budget`", fault.name)
        };
        let is_possible = self.layers.is_possible(index) && self.layers.node_may_fail(self.me);
        is_possible
            && self.circumstances.as_mut().is_some_and(|step| step.fails_in_series(index, first))
    }

    /// In a boot, whether the crash before it was a power loss.
    ///
    /// # Panics
    /// Without `Scenario::report_power_loss`.
    #[doc(alias = "unclean shutdown")]
    pub fn lost_power(&self) -> bool {
        let is_reported = self.layers.reports_power_loss;
        assert!(is_reported, "`lost_power` needs `.report_power_loss()` in the scenario");
        self.circumstances.as_ref().is_some_and(|step| step.lost_power)
    }

    /// In the step that handles an [`Input::Call`](crate::protocol::Input::Call), the generation of
    /// the call's identifier.
    ///
    /// A deployed node that has used all its process identifiers begins a new generation, if the
    /// scenario declares `reuses_call_ids`. No two calls ever have the same generation and
    /// [`CallId`](crate::protocol::CallId), and no two processes the same generation and
    /// [`ProcessId`](crate::protocol::ProcessId). In checks and simulations, the generation is 0.
    #[doc(alias("unique id", "epoch"))]
    pub fn call_generation(&self) -> u64 {
        self.circumstances.as_ref().map_or(0, |step| step.generation)
    }

    /// Ends this node's process, as `std::process::exit` does. Later effects of the step are not
    /// performed.
    ///
    /// The node is then down as after a crash, and restarts. An exit is no fault, and needs no
    /// budget.
    #[doc(alias("abort", "crash"))]
    pub fn exit(&mut self) {
        let me = self.me;
        self.explain(|| format!("{me} exits"));
        self.put(Effect::exit());
        if let Some(step) = self.circumstances_mut() {
            step.has_exited = true;
        }
    }

    /// Adds a sentence to this step in counterexamples, such as what a fault has done.
    ///
    /// The sentence is made only for a counterexample, and is no part of the state.
    #[doc(alias("log", "annotate"))]
    pub fn explain(&mut self, sentence: impl FnOnce() -> String) {
        self.remark(|| Remark::Sentence(sentence()));
    }

    /// Puts a remark between the effects, if a counterexample is being explained.
    pub(crate) fn remark(&mut self, remark: impl FnOnce() -> Remark) {
        if notes::is_recording() {
            self.put(Effect::remark(notes::remark(remark())));
        }
    }

    /// Makes a choice that counterexamples don't list, because a sentence explains it.
    pub(crate) fn choose_unlisted(&mut self, n: u32) -> u32 {
        let taken = self.choose(n);
        notes::unlisted_choice(self.chooser.choices.len() - 1);
        taken
    }

    #[doc(hidden)]
    pub fn layers(&self) -> &Layers {
        self.layers
    }

    pub(crate) fn circumstances(&self) -> Option<&Circumstances> {
        self.circumstances.as_deref()
    }

    pub(crate) fn circumstances_mut(&mut self) -> Option<&mut Circumstances> {
        self.circumstances.as_deref_mut()
    }
}
