//! Stable sorts that are compiled once.
//!
//! The standard library's sorts compile the whole algorithm again, about 5 kB of machine code, for
//! each type of element and each closure. Here only the keys, the comparison and the swap are
//! generic. Use the standard library where a profile shows a sort.

use std::cmp::Ordering;

/// A slice of at most this length is sorted by insertion, as in the standard library.
const SHORT: usize = 20;

/// Slices that can be sorted by a comparison. Each method gives the order of the standard
/// library's stable sort of the same name.
pub trait CompactSort<T> {
    fn compact_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering);

    fn compact_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.compact_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    fn compact_sort(&mut self)
    where
        T: Ord,
    {
        self.compact_sort_by(T::cmp);
    }
}

impl<T> CompactSort<T> for [T] {
    fn compact_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        sort(self.len(), &mut Compared { slice: self, compare });
    }
}

/// The elements of a slice, by their indices.
trait Elements {
    fn compare(&self, one: usize, other: usize) -> Ordering;
    fn swap(&mut self, one: usize, other: usize);
}

struct Compared<'a, T, F> {
    slice: &'a mut [T],
    compare: F,
}

impl<T, F: Fn(&T, &T) -> Ordering> Elements for Compared<'_, T, F> {
    fn compare(&self, one: usize, other: usize) -> Ordering {
        (self.compare)(&self.slice[one], &self.slice[other])
    }

    fn swap(&mut self, one: usize, other: usize) {
        self.slice.swap(one, other);
    }
}

fn sort(length: usize, elements: &mut dyn Elements) {
    if length > SHORT {
        let mut order = Vec::from_iter(0..length);
        order.sort_by(|one, other| elements.compare(*one, *other));
        return permute(&mut order, |source| source, &mut |one, other| elements.swap(one, other));
    }
    for next in 1..length {
        let mut place = next;
        while place > 0 && elements.compare(place, place - 1).is_lt() {
            elements.swap(place, place - 1);
            place -= 1;
        }
    }
}

/// A key that is ordered like a pair of integers.
pub trait IntegerKey {
    fn as_pair(&self) -> (u64, u64);
}

impl IntegerKey for u64 {
    fn as_pair(&self) -> (u64, u64) {
        (*self, 0)
    }
}

impl IntegerKey for usize {
    fn as_pair(&self) -> (u64, u64) {
        (*self as u64, 0)
    }
}

impl<T: Copy + Into<u64>> IntegerKey for (u64, T) {
    fn as_pair(&self) -> (u64, u64) {
        (self.0, self.1.into())
    }
}

/// Slices that can be sorted by an integer key.
pub trait SortByInteger<T> {
    /// Sorts as `sort_by_key` does. Unless the slice is sorted already, this allocates 24 bytes for
    /// each element.
    fn sort_by_integer<K: IntegerKey>(&mut self, key: impl Fn(&T) -> K);
}

impl<T> SortByInteger<T> for [T] {
    fn sort_by_integer<K: IntegerKey>(&mut self, key: impl Fn(&T) -> K) {
        let order = sorted_order(self.len(), &|index| key(&self[index]).as_pair());
        permute_entries(order, &mut |one, other| self.swap(one, other));
    }
}

/// The key of an element, and its index before the sort.
type Entry = ((u64, u64), usize);

/// The entries in sorted order; none if the elements are sorted already.
fn sorted_order(length: usize, key: &dyn Fn(usize) -> (u64, u64)) -> Vec<Entry> {
    if (0..length).map(key).is_sorted() {
        return Vec::new();
    }
    let mut entries: Vec<Entry> = (0..length).map(|index| (key(index), index)).collect();
    entries.sort_unstable();
    entries
}

fn permute_entries(mut order: Vec<Entry>, swap: &mut dyn FnMut(usize, usize)) {
    permute(&mut order, |(_, source)| source, swap);
}

/// Moves each element to the position of its entry, one cycle of the permutation after the other.
/// `source` finds the element's index in an entry.
fn permute<E>(
    order: &mut [E],
    source: impl Fn(&mut E) -> &mut usize,
    swap: &mut dyn FnMut(usize, usize),
) {
    for start in 0..order.len() {
        let mut position = start;
        loop {
            // An entry that names its own position is done.
            let source = std::mem::replace(source(&mut order[position]), position);
            if source == start {
                break;
            }
            swap(position, source);
            position = source;
        }
    }
}
