//! Compares steps by their names and numbers, whatever brackets and field names surround them.

use crate::world::digest_of;

/// The most tokens of a text that are compared in their order.
const ORDERED_MAX: usize = 64;

/// The identifiers and numbers of a text, as digests.
#[derive(PartialEq, Eq)]
pub(crate) struct Tokens {
    in_order: Vec<u64>,
    sorted: Vec<u64>,
}

impl Tokens {
    pub fn of(text: &str) -> Tokens {
        let words = text.split(|it: char| !it.is_alphanumeric() && it != '_');
        let in_order = Vec::from_iter(words.filter(|it| !it.is_empty()).map(|it| digest_of(&it)));
        let mut sorted = in_order.clone();
        sorted.sort_unstable();
        Tokens { in_order, sorted }
    }

    /// Whether this text has all tokens of another one.
    pub fn covers(&self, other: &Tokens) -> bool {
        self.shared(other) == other.sorted.len()
    }

    /// The number of shared tokens, plus the number of those that also have the same order.
    pub fn similarity(&self, other: &Tokens) -> usize {
        self.shared(other) + self.longest_common_subsequence(other)
    }

    fn shared(&self, other: &Tokens) -> usize {
        let mut others = other.sorted.iter().peekable();
        let is_shared = |token: &&u64| {
            while others.next_if(|it| it < token).is_some() {}
            others.next_if_eq(token).is_some()
        };
        self.sorted.iter().filter(is_shared).count()
    }

    fn longest_common_subsequence(&self, other: &Tokens) -> usize {
        // `lengths[n]` is the result for the own tokens so far, and the first `n` of the others.
        let mut lengths = [0; ORDERED_MAX + 1];
        let others = &other.in_order[..other.in_order.len().min(ORDERED_MAX)];
        for own in self.in_order.iter().take(ORDERED_MAX) {
            let mut diagonal = 0;
            for (index, token) in others.iter().enumerate() {
                let above = lengths[index + 1];
                lengths[index + 1] =
                    if token == own { diagonal + 1 } else { above.max(lengths[index]) };
                diagonal = above;
            }
        }
        lengths[others.len()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_count_in_any_shape_and_most_in_their_order() {
        let saved = Tokens::of("Copy(3, 12)");
        let similarity = |text| saved.similarity(&Tokens::of(text));
        assert_eq!(similarity("Update { version: 3, term: 12 }"), 4);
        assert_eq!(similarity("Update { version: 12, term: 3 }"), 3);
        assert_eq!(similarity("Update { version: 31, term: 2 }"), 0);
        assert!(Tokens::of("Data(7, Copy(3, 12))").covers(&saved));
        assert!(!Tokens::of("Copy(3)").covers(&Tokens::of("Copy(3, 3)")));
    }
}
