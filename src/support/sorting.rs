//! A stable sort by an integer key that is compiled once.
//!
//! `sort_by_key` compiles the whole algorithm again for each type of element and each closure. Here
//! only the computation of the keys and the final permutation are generic.

/// A key that is ordered like a pair of integers.
#[doc(hidden)]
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
#[doc(hidden)]
pub trait SortByInteger<T> {
    /// Sorts as `sort_by_key` does. Unless the slice is sorted already, this allocates 24 bytes for
    /// each element.
    fn sort_by_integer<K: IntegerKey>(&mut self, key: impl Fn(&T) -> K);
}

impl<T> SortByInteger<T> for [T] {
    fn sort_by_integer<K: IntegerKey>(&mut self, key: impl Fn(&T) -> K) {
        let order = sorted_order(self.len(), &|index| key(&self[index]).as_pair());
        permute(order, &mut |one, other| self.swap(one, other));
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

/// Moves each element to the position of its entry, one cycle of the permutation after the other.
fn permute(mut order: Vec<Entry>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut position = start;
        loop {
            // An entry that names its own position is done.
            let source = std::mem::replace(&mut order[position].1, position);
            if source == start {
                break;
            }
            swap(position, source);
            position = source;
        }
    }
}
