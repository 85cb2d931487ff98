//! What may grow for ever if a search does not end: the state of a node, or the number of messages
//! on a link.

use std::fmt::{self, Display};

use seedbed_support::small::SmallMap;

use crate::world::value::{difference, parse};

/// The states of one node.
#[derive(Debug, Default)]
pub struct Growth {
    /// The number of distinct states.
    pub count: usize,
    /// An earlier state as text, to compare with `last`. The two come from the last two counts that
    /// found new states.
    pub before: String,
    pub last: String,
}

/// The node with the most states, and the first of them if there are several.
pub fn greatest(nodes: impl DoubleEndedIterator<Item = (String, Growth)>) -> (String, Growth) {
    nodes.rev().max_by_key(|(_, growth)| growth.count).unwrap_or_default()
}

/// How many of the parts that grow are named.
const PARTS: usize = 3;

/// The length of the longest value in a report.
const LONGEST: usize = 100;

impl Display for Growth {
    /// Names the parts in which the states differ.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.count)?;
        let parts = difference(&parse(&self.before), &parse(&self.last));
        for (n, (part, before, last)) in parts.iter().take(PARTS).enumerate() {
            f.write_str(if n == 0 { ", which differ in " } else { ", " })?;
            let part = if part.is_empty() { "all" } else { part };
            write!(f, "{part}: {} -> {}", shortened(before), shortened(last))?;
        }
        Ok(())
    }
}

/// A text without its middle, if it is too long, and its length.
fn shortened(text: &str) -> String {
    let chars: Vec<char> = text.chars().collect();
    if chars.len() <= LONGEST {
        return text.to_owned();
    }
    let [begin, end] = [&chars[..LONGEST / 2], &chars[chars.len() - LONGEST / 2..]];
    let [begin, end] = [begin, end].map(|part| part.iter().collect::<String>());
    format!("{begin}... ({} characters) ...{end}", chars.len())
}

/// The greatest number of messages on one link in one of some states, and the link. `states` has
/// the messages of each, and `link_of` gives the link of a message.
pub fn busiest_link<M, L: Ord>(
    states: impl Iterator<Item = Vec<M>>,
    link_of: impl Fn(M) -> L,
) -> Option<(usize, L)> {
    let mut busiest = None;
    for flights in states {
        if busiest.as_ref().is_some_and(|(most, _)| flights.len() < *most) {
            continue;
        }
        let mut links = SmallMap::new();
        for flight in flights {
            *links.entry(link_of(flight)).or_insert(0) += 1;
        }
        busiest = links.into_iter().map(|(link, count)| (count, link)).chain(busiest).max();
    }
    busiest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_values_lose_their_middle() {
        let [before, last] =
            [1, 2].map(|n| format!("N {{ log: [{n}{}], a: 1 }}", ", 0".repeat(99)));
        let growth = Growth { count: 7, before, last }.to_string();
        assert!(growth.starts_with("7, which differ in log: [1, 0, "), "{growth}");
        assert!(growth.contains("0... (300 characters) ...0, 0") && growth.ends_with("0, 0]"));
    }
}
