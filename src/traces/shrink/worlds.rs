//! The worlds of a scenario to which a run may move.

use std::cell::RefCell;
use std::sync::Arc;

use crate::metered::metered;
use crate::world::{Instance, Settings, Work};

/// The size of the smallest world to which a run may move.
#[derive(Clone, Copy)]
pub struct Least {
    pub(crate) nodes: u32,
    clients: u32,
    calls: u32,
}

impl Least {
    /// A lower bound of `nodes` nodes, with any workload.
    #[doc(hidden)]
    pub fn nodes(nodes: u32) -> Least {
        Least { nodes, clients: 0, calls: 0 }
    }

    /// The nodes, clients and calls of these settings.
    #[doc(hidden)]
    pub fn all_of(settings: &Settings) -> Least {
        Least { nodes: settings.nodes, clients: settings.clients, calls: settings.calls }
    }
}

/// The worlds that shrinking has visited. Each remembers its steps, and all share one budget.
pub(super) struct Worlds<'a> {
    build: &'a dyn Fn(&Settings) -> Arc<Instance>,
    least: Least,
    /// The world of the original run.
    pub(super) original: Arc<Instance>,
    pub(super) work: Arc<Work>,
    visited: RefCell<Vec<Visited>>,
}

struct Visited {
    settings: Settings,
    /// `None` if the scenario has no such world.
    instance: Option<Arc<Instance>>,
}

impl<'a> Worlds<'a> {
    /// The worlds that `build` makes. They have the values of `instance`, since a run moves from
    /// one world to the next. There is no budget yet.
    pub(super) fn new(
        instance: &Instance,
        build: &'a dyn Fn(&Settings) -> Arc<Instance>,
        least: Least,
    ) -> Self {
        let work = Work::of(0);
        let original = metered(&build(instance.settings()).sharing(instance), &work);
        let first = Visited {
            settings: instance.settings().clone(),
            instance: Some(Arc::clone(&original)),
        };
        Worlds { build, least, original, work, visited: RefCell::new(vec![first]) }
    }

    /// The world with these settings; `None` if they don't fit the scenario.
    pub(super) fn with(&self, settings: &Settings) -> Option<Arc<Instance>> {
        if let Some(known) = self.visited.borrow().iter().rfind(|it| it.settings == *settings) {
            return known.instance.clone();
        }
        let instance = self.built(settings);
        let visited = Visited { settings: settings.clone(), instance: instance.clone() };
        self.visited.borrow_mut().push(visited);
        instance
    }

    fn built(&self, settings: &Settings) -> Option<Arc<Instance>> {
        if settings.clients < self.least.clients || settings.calls < self.least.calls {
            return None;
        }
        settings.validate().ok()?;
        let instance = (self.build)(settings).sharing(&self.original);
        // The original itself may not fit, as the world of a log of the runtime.
        let misfit = |instance: &Instance| instance.validate().err().map(|why| why.to_string());
        let fits = misfit(&instance).is_none_or(|why| misfit(&self.original) == Some(why));
        fits.then(|| metered(&instance, &self.work))
    }
}
