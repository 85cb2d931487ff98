//! The names by which counterexamples call nodes, such as `store` and `client 2`.
//!
//! Messages, states and the reasons of violations contain identifiers such as `n3`, which come from
//! `Debug` and from users' format strings. So a text is made with identifiers, and their names are
//! substituted once, at the end.

use std::ops::Range;

use crate::world::base::panics::{Author, by, catch};
use crate::world::system::Model;

/// The name of each node. By default no node has one.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct NodeNames(Vec<Option<String>>);

impl NodeNames {
    /// The names of a scenario's nodes.
    #[doc(hidden)]
    pub fn of(machine: &dyn Model) -> NodeNames {
        let roles = catch(|| by(Author::Scenario, || machine.node_roles()));
        NodeNames::numbered(&roles.unwrap_or_default())
    }

    /// Numbers the nodes that share a role, from 1.
    #[doc(hidden)]
    pub fn numbered(roles: &[Option<String>]) -> NodeNames {
        let name = |node: usize| {
            let role = roles[node].as_ref().filter(|role| !role.is_empty())?;
            let count = |among: &[_]| among.iter().filter(|other| **other == roles[node]).count();
            Some(match count(roles) {
                1 => role.clone(),
                _ => format!("{role} {}", count(&roles[..=node])),
            })
        };
        NodeNames((0..roles.len()).map(name).collect())
    }

    /// Whether no node has a name.
    #[doc(hidden)]
    pub fn is_empty(&self) -> bool {
        self.0.iter().all(Option::is_none)
    }

    /// The name of a node, or else its identifier.
    #[doc(hidden)]
    pub fn name(&self, node: usize) -> String {
        self.0.get(node).cloned().flatten().unwrap_or_else(|| format!("n{node}"))
    }

    /// Replaces the identifiers in a text by names.
    #[doc(hidden)]
    pub fn substituted(&self, text: &str) -> String {
        let mut named = String::with_capacity(text.len());
        let mut copied = 0;
        for (place, node) in identifiers(text) {
            if let Some(Some(name)) = self.0.get(node) {
                named.extend([&text[copied..place.start], name]);
                copied = place.end;
            }
        }
        named + &text[copied..]
    }
}

/// The node identifiers in a text, such as `n1`, each with its byte range. Skips text in double
/// quotes, which is a user's string, and words after a dot, which are field names: `state.n1`.
#[doc(hidden)]
pub fn identifiers(text: &str) -> Vec<(Range<usize>, usize)> {
    let is_in_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let mut found = Vec::new();
    let (mut is_quoted, mut is_escaped, mut begin) = (false, false, 0);
    for piece in text.split_inclusive(|letter| !is_in_word(letter)) {
        let word = piece.trim_end_matches(|letter| !is_in_word(letter));
        let node = word.strip_prefix('n').and_then(|number| number.parse::<usize>().ok());
        let may_be_node = !is_quoted && !text[..begin].ends_with('.');
        if let Some(node) = node.filter(|node| may_be_node && word == format!("n{node}")) {
            found.push((begin..begin + word.len(), node));
        }
        let is_character = text[..begin].ends_with('\'') && text[begin..].starts_with("\"'");
        is_escaped &= word.is_empty();
        is_quoted ^= piece.ends_with('"') && !is_escaped && (is_quoted || !is_character);
        is_escaped = piece.ends_with('\\') && !is_escaped;
        begin += piece.len();
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names() -> NodeNames {
        let roles = [Some("store"), Some("client"), None, Some("client")];
        NodeNames::numbered(&roles.map(|role| role.map(str::to_owned)))
    }

    #[test]
    fn nodes_that_share_a_role_are_numbered() {
        assert_eq!([0, 1, 2, 3].map(|n| names().name(n)), ["store", "client 1", "n2", "client 2"]);
    }

    #[test]
    fn a_field_is_no_node_and_a_character_begins_no_string() {
        assert_eq!(names().substituted("n0.n1: '\"' -> n1"), "store.n1: '\"' -> client 1");
    }

    #[test]
    fn only_identifiers_are_replaced() {
        assert_eq!(
            names().substituted(r#"n0's {n1: "n1 \" n0 \\", n2: n3} n30 n01 in1 n1x ön1 "\n" n0"#),
            r#"store's {client 1: "n1 \" n0 \\", n2: client 2} n30 n01 in1 n1x ön1 "\n" store"#
        );
    }
}
