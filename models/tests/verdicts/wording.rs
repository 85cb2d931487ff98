//! The counterexamples of the included protocols can be read without their source.

use seedbed::scenario::AnyScenario;
use seedbed::trace::listing::{Listing, Selection};
use seedbed::world::Kind;

/// Whether a text has a tuple without a name, such as `(1, true)`. Text in quotes does not count.
fn has_bare_tuple(text: &str) -> bool {
    let unquoted: String = text.split('"').step_by(2).collect();
    unquoted.match_indices('(').any(|(begin, _)| {
        let has_name = unquoted[..begin].ends_with(char::is_alphanumeric);
        let mut depth = 0;
        let mut inside = unquoted[begin..].chars().map_while(|letter| {
            depth += i32::from("([{".contains(letter)) - i32::from(")]}".contains(letter));
            (depth > 0).then_some((letter, depth))
        });
        !has_name && inside.any(|place| place == (',', 1))
    })
}

fn has_node_identifier(text: &str, nodes: u32) -> bool {
    let mut words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '"');
    words.any(|word| (0..nodes).any(|node| word == format!("n{node}")))
}

/// What hinders the reader of a variant's counterexample, if anything does.
pub fn obstacle(scenario: &AnyScenario, property: &str, listing: &Listing) -> Option<String> {
    let text = listing.text(&Selection { full: true, ..Default::default() });
    // A monitor's state is the test's own bookkeeping.
    let lines =
        || text.lines().filter(|line| !line.contains("monitor: ") && !line.contains("monitor of "));
    if let Some(line) = lines().find(|line| has_bare_tuple(line)) {
        return Some(format!("a tuple has no name: {line}"));
    }
    let instance = scenario.instance(&scenario.small);
    if let Some(line) = lines().find(|line| has_node_identifier(line, instance.params.nodes)) {
        return Some(format!("a node has no name: {line}"));
    }
    let kind = instance.properties.iter().find(|it| it.name == property).map(|it| it.kind);
    let is_of_states =
        matches!(kind, Some(Kind::EachNode | Kind::EachPair | Kind::System | Kind::Quiescent));
    (is_of_states && !listing.has_compared_values())
        .then(|| "the property does not say which values it compared".to_owned())
}

#[test]
fn only_a_tuple_without_a_name_is_bare() {
    assert!(has_bare_tuple("n0 gets (1, Vote)"));
    assert!(!has_bare_tuple("Some(1, 2) (a) \"(1, 2)\""));
}
