//! The longest linearizable orders of a run's calls.

use seedbed_checkers::linearizable::LongestOrder;
use serde_json::{Value, json};

use crate::diagram::Diagram;
use crate::protocol::notes;
use crate::world::panics::catch;
use crate::world::{Kind, World};

/// The orders of the calls in a diagram that ends in the world `last`. They are those of the
/// `violated` property, or else of the first property that requires linearizability.
pub(super) fn of_run(last: &World, diagram: &Diagram, violated: Option<&str>) -> Vec<LongestOrder> {
    let (instance, history) = (&last.system.instance, &last.system.history);
    let mut orders = Vec::new();
    for (index, property) in instance.properties.iter().enumerate() {
        if property.kind == Kind::History && (orders.is_empty() || violated == Some(property.name))
        {
            let judge = || drop(catch(|| instance.machine().judge(index, history)));
            orders = notes::record(judge).orders.unwrap_or(orders);
        }
    }
    let names = Vec::from_iter(history.entries().map(|entry| entry.call.to_string()));
    let in_diagram = |place: usize| diagram.calls.iter().position(|it| it.name == names[place]);
    orders.iter().map(|order| order.renumbered(&in_diagram)).collect()
}

/// The orders as the viewer reads them.
pub(crate) fn described(orders: &[LongestOrder]) -> Value {
    orders.iter().map(|order| json!({ "calls": order.calls, "illegal": order.illegal })).collect()
}
