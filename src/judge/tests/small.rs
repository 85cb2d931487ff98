//! The maps and sets in sorted vectors behave like the standard library's B-trees.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::ops::Bound;

use proptest::collection::vec;
use proptest::prelude::*;
use seedbed_support::small::{SmallMap, SmallSet, by_insertion};

/// A hasher that keeps each write apart.
#[derive(Default)]
struct Writes(Vec<Vec<u8>>);

impl Hasher for Writes {
    fn write(&mut self, bytes: &[u8]) {
        self.0.push(bytes.to_vec());
    }

    fn finish(&self) -> u64 {
        0
    }
}

fn hashed(value: &impl Hash) -> Vec<Vec<u8>> {
    let mut writes = Writes::default();
    value.hash(&mut writes);
    writes.0
}

/// Evaluates `$body` with `$name` as each of two collections, and compares the printed results.
macro_rules! same {
    ($both:ident, |$name:ident| $body:expr) => {{
        let ours = {
            let $name = &mut $both.0;
            format!("{:?}", $body)
        };
        let $name = &mut $both.1;
        assert_eq!(ours, format!("{:?}", $body), "{}", stringify!($body));
    }};
}

/// There are few keys, so that they often repeat.
fn keys() -> impl Strategy<Value = u8> {
    0..32_u8
}

/// Lists of keys with values. Their lengths reach both ways in which `CompactSort` sorts.
fn entries() -> impl Strategy<Value = Vec<(u8, u8)>> {
    vec((keys(), any::<u8>()), 0..50)
}

/// Lists of operations, each with its number, a key and a value.
fn operations() -> impl Strategy<Value = Vec<(u8, u8, u8)>> {
    vec((0..16_u8, keys(), any::<u8>()), 0..30)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_map_agrees_with_a_tree(entries in entries(), operations in operations()) {
        let mut both = (SmallMap::from_iter(entries.clone()), BTreeMap::from_iter(entries.clone()));
        assert_eq!(by_insertion::<BTreeMap<_, _>, _>(entries), both.1);
        for (operation, key, value) in operations {
            let before = both.clone();
            match operation {
                0..4 => same!(both, |map| map.insert(key, value)),
                4..7 => same!(both, |map| map.remove(&key)),
                7 => same!(both, |map| map.entry(key).or_insert(value)),
                8 => same!(both, |map| map.entry(key).or_default()),
                9 => same!(both, |map| map.get_mut(&key).map(|old| *old = value)),
                10 => same!(both, |map| map.retain(|other, old| *other < key || *old < value)),
                11 => same!(both, |map| map.extend([(key, 0), (value, 1), (key, 2)])),
                12 => same!(both, |map| map.values_mut().for_each(|old| *old ^= value)),
                13 => same!(both, |map| map.iter_mut().for_each(|(key, old)| *old ^= key)),
                14 => same!(both, |map| *map = [(key, 0), (value, 1), (key, 2)].into()),
                _ => same!(both, |map| map.clear()),
            }
            same!(both, |map| (&map, map.len(), map.is_empty(), hashed(map)));
            same!(both, |map| (map.get(&key), map.contains_key(&key).then(|| map[&key])));
            same!(both, |map| (Vec::from_iter(map.keys()), Vec::from_iter(map.values())));
            same!(both, |map| Vec::from_iter(map.clone().into_keys()));
            same!(both, |map| Vec::from_iter(map.clone().into_values()));
            same!(both, |map| Vec::from_iter(map.clone()));
            same!(both, |map| Vec::from_iter(map.range(..key)));
            same!(both, |map| Vec::from_iter(map.range(key..)));
            same!(both, |map| serde_json::to_string(map));
            assert_eq!(both.0.cmp(&before.0), both.1.cmp(&before.1));
            assert_eq!(both.0 == before.0, both.1 == before.1);
        }
    }

    #[test]
    fn a_set_agrees_with_a_tree(keys in vec(keys(), 0..50), operations in operations()) {
        let mut both = (SmallSet::from_iter(keys.clone()), BTreeSet::from_iter(keys));
        for (operation, key, other) in operations {
            let before = both.clone();
            match operation {
                0..7 => same!(both, |set| set.insert(key)),
                7..13 => same!(both, |set| set.remove(&key)),
                13..15 => same!(both, |set| set.extend([key, other, key])),
                _ => same!(both, |set| set.clear()),
            }
            let range = (Bound::Excluded(key.min(other)), Bound::Included(key.max(other)));
            same!(both, |set| (&set, set.len(), set.is_empty(), hashed(set)));
            same!(both, |set| (set.first(), set.last(), set.get(&key), set.contains(&key)));
            same!(both, |set| Vec::from_iter(set.range(range)));
            same!(both, |set| Vec::from_iter(set.clone()));
            assert_eq!(both.0.cmp(&before.0), both.1.cmp(&before.1));
            assert_eq!(both.0 == before.0, both.1 == before.1);
        }
    }
}

/// Paths can be equal and yet print differently.
#[test]
fn the_same_one_of_equal_keys_stays() {
    let paths = ["a/b", "a//b", "a/b/"].map(std::path::Path::new);
    let mut sets = (SmallSet::from_iter(paths), BTreeSet::from_iter(paths));
    same!(sets, |set| (set.insert(paths[0]), set));
    let entries = paths.into_iter().zip(0..);
    let mut maps = (SmallMap::from_iter(entries.clone()), BTreeMap::from_iter(entries));
    same!(maps, |map| (map.insert(paths[0], 3), map));
}
