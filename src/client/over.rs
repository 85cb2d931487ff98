//! A recipe over another service than the one that it was written for.

use std::fmt::{self, Debug, Formatter};
use std::marker::PhantomData;

use crate::protocol::{Checkable, Protocol};

use super::log::Connection;
use super::recipe::Recipe;

/// A service that answers the same requests as `S`, such as a cluster in the place of one server.
pub trait StandsFor<S: Protocol>: Checkable + Protocol<Op = S::Op, Ret = S::Ret> {
    /// What the recipes of `S` see as their service's configuration.
    fn config(own: &Self::Config) -> &S::Config;
}

/// The recipe `R`, unchanged, over the service `S`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Over<R, S>(pub R, PhantomData<S>);

impl<R, S> Over<R, S> {
    /// Puts a recipe over a service.
    pub fn new(recipe: R) -> Self {
        Over(recipe, PhantomData)
    }
}

impl<R: Debug, S> Debug for Over<R, S> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<R: Recipe, S: StandsFor<R::Service>> Recipe for Over<R, S> {
    type Service = S;
    type Op = R::Op;
    type Ret = R::Ret;

    async fn run(&mut self, op: R::Op, service: &Connection<'_, S>) -> R::Ret {
        self.0.run(op, &service.lend(S::config(service.config))).await
    }

    fn join(&mut self, ret: R::Ret) {
        self.0.join(ret);
    }

    fn is_unknown(ret: &R::Ret) -> bool {
        R::is_unknown(ret)
    }

    fn has_bug(over: &Self, bug: &dyn std::any::Any) -> bool {
        R::has_bug(&over.0, bug)
    }
}
