//! The sorts that are compiled once give the order of the standard library's stable sort.

use proptest::prelude::*;
use seedbed_support::sorting::{CompactSort, SortByInteger};

proptest! {
    #[test]
    fn it_agrees_with_sort_by_key(items: Vec<(u8, bool, u16)>) {
        let key = |item: &(u8, bool, u16)| (u64::from(item.0 % 8), item.1);
        let (mut ours, mut expected) = (items.clone(), items);
        ours.sort_by_integer(key);
        expected.sort_by_key(key);
        prop_assert_eq!(&ours, &expected);
        ours.sort_by_integer(key);
        prop_assert_eq!(ours, expected);
    }

    /// The lengths reach from 0 to 99, so both insertion and the sort of indices are tested.
    #[test]
    fn the_compact_sort_is_stable(items: Vec<(u8, u16)>) {
        let key = |item: &(u8, u16)| item.0 % 8;
        let (mut ours, mut expected) = (items.clone(), items);
        ours.compact_sort_by_key(key);
        expected.sort_by_key(key);
        prop_assert_eq!(&ours, &expected);
        ours.compact_sort();
        expected.sort();
        prop_assert_eq!(ours, expected);
    }
}
