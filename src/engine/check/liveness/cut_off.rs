//! What a declared bound means for the liveness properties.
//!
//! No cycle within the bound shows a livelock in which a number grows: the bound cuts such a run
//! off. So each cut-off run that still owes its goal is `continued` in the real world. And a
//! property proves nothing if every run is cut off before its goal.

use seedbed_support::sorting::SortByInteger;

use crate::check::state::shared::Shared;
use crate::check::{MissedGoal, Stop};
use crate::world::{Goal, Liveness};

use super::continued::{self, Sighting};
use super::fair_sccs::Property;
use super::graph::{FAR, Graph, State};
use super::lasso::LivenessChecker;

/// Why the liveness properties don't simply hold, although no run within the bound violates one.
pub enum Objection {
    /// A cut-off run misses the goal of the property with this name, or seems to. The run is there
    /// if the interpreter has confirmed it from its start.
    Missed(&'static str, Option<Box<MissedGoal>>),
    /// What becomes of a cut-off run is not known, for this reason.
    Undecided(String),
    /// Every run is cut off before the goal of the property with this name.
    Vacuous(&'static str),
}

/// The first run that misses a goal beyond the bound, or else the first other objection.
pub fn objection<'a>(shared: &'a Shared, graph: &'a Graph<'a>) -> Result<Option<Objection>, Stop> {
    let depths = graph.distances_from(graph.starts().collect(), &|_| true);
    let (mut undecided, mut vacuous) = (None, None);
    let mut properties = Vec::from_iter(Property::all(&shared.instance));
    // A broken variant must show the violation that it declares.
    let expected = shared.instance.expect.violated();
    if let Some(place) = properties.iter().position(|it| Some(it.name) == expected) {
        properties[..=place].rotate_right(1);
    }
    for property in properties {
        let checker = LivenessChecker::new(shared, graph, property);
        let Debt { mut owing, is_never_paid } = Debt::of(shared, graph, property, &checker);
        if is_never_paid {
            vacuous.get_or_insert(Objection::Vacuous(property.name));
        }
        // No single run violates `always_reachable`, so that has no goal.
        let mut goals = Goal::all(&shared.instance);
        let Some(goal) = goals.find(|goal| goal.index == property.number) else { continue };
        owing.sort_by_integer(|state| {
            (u64::from(depths[*state as usize]), continued::digest(shared, graph.packed(*state)))
        });
        let packed_states = Vec::from_iter(owing.iter().map(|state| graph.packed(*state)));
        match continued::first_sighting(shared, goal, &packed_states, continued::SAMPLE)? {
            Some(Sighting::Missed(index, _)) => {
                let path = checker.owing_path_to(owing[index]);
                let run = path.map(|path| continued::confirmed(shared, goal, &path)).transpose()?;
                return Ok(Some(Objection::Missed(property.name, run.flatten().map(Box::new))));
            }
            Some(Sighting::Undecided(why)) => {
                let reason = format!("\"{}\" is undecided beyond the bound: {why}", property.name);
                undecided.get_or_insert(Objection::Undecided(reason));
            }
            None => {}
        }
    }
    Ok(undecided.or(vacuous))
}

/// What the cut-off runs owe to one property.
struct Debt {
    /// The cut-off states at which some run owes the goal.
    owing: Vec<State>,
    /// Whether a run is cut off after the property was triggered, and none gets from there to the
    /// goal.
    is_never_paid: bool,
}

impl Debt {
    fn of(
        shared: &Shared,
        graph: &Graph<'_>,
        property: Property,
        checker: &LivenessChecker<'_>,
    ) -> Debt {
        let is_open = |state: State| checker.open[state as usize];
        let triggers = |state: State| checker.triggered[state as usize];
        let sources = graph.states().filter(|state| triggers(*state));
        let distances = graph.distances_from(sources.collect(), &is_open);
        let follows_trigger = |state: State| distances[state as usize] < FAR;
        let pays = |state: State| match property.liveness {
            _ if property.is_persistence => !triggers(state),
            Liveness::Eventually | Liveness::LeadsTo => !is_open(state),
            Liveness::InfinitelyOften(_) | Liveness::AlwaysReachable(_) => {
                let mark = property.mark(shared);
                graph.edges(state).iter().any(|edge| edge.marks & mark != 0)
            }
        };
        let mut owing = Vec::from_iter(graph.states());
        owing.retain(|state| graph.is_cut_off(*state) && is_open(*state));
        let is_never_paid = owing.iter().any(|state| follows_trigger(*state))
            && !graph.states().any(|state| follows_trigger(state) && pays(state));
        // A goal that has to persist may fail for the first time beyond the bound.
        owing.retain(|state| property.is_persistence || follows_trigger(*state));
        Debt { owing, is_never_paid }
    }
}
