//! The judges' sort by an integer key gives the order of the standard library's stable sort.

use proptest::prelude::*;
use seedbed_support::sorting::SortByInteger;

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
}
