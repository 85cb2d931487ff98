//! Stress tests: several threads fill each table at the same time, through several growths.

use std::sync::Barrier;
use std::sync::atomic::{AtomicU32, Ordering};

use super::*;

const THREADS: u32 = 6;
const ITEMS: u32 = 20_000;

/// The results of threads that begin together, each with its own handle.
fn race<H: Clone + Send, T: Send>(table: &H, work: impl Fn(u32, H) -> T + Sync) -> Vec<T> {
    let (barrier, work) = (&Barrier::new(THREADS as usize), &work);
    std::thread::scope(|scope| {
        let threads = Vec::from_iter((0..THREADS).map(|thread| {
            let handle = table.clone();
            scope.spawn(move || {
                barrier.wait();
                work(thread, handle)
            })
        }));
        threads.into_iter().map(|it| it.join().expect("no thread panics")).collect()
    })
}

#[test]
fn all_threads_get_the_first_result_of_a_memo() {
    let results = race(&SharedMemo::<u32, u32>::default(), |thread, mut memo| {
        Vec::from_iter((0..ITEMS).map(|id| memo.memoize(id, || id * THREADS + thread)))
    });
    assert!(results.iter().all(|result| *result == results[0]));
    assert!((0..).zip(&results[0]).all(|(id, result)| result / THREADS == id));
}

#[test]
fn each_key_of_a_map_gets_one_number_and_the_numbers_have_no_gap() {
    let mut map = SharedMap::<u32, u32>::default();
    let results = race(&map, |thread, mut map| {
        let mut numbers = vec![0; ITEMS as usize];
        // Two threads at a time have the same order, so that they race for each key.
        for key in (0..ITEMS).map(|n| (n + thread / 2 * 7_001) % ITEMS) {
            let number = map.intern(key, || !key);
            assert_eq!((*map.key(number), *map.value(number)), (key, !key));
            numbers[key as usize] = number;
        }
        numbers
    });
    assert!(results.iter().all(|numbers| *numbers == results[0]));
    // This handle still has the first, empty table.
    let mut numbers = Vec::from_iter((0..ITEMS).filter_map(|key| map.number(&key)));
    numbers.sort_unstable();
    assert!(numbers.into_iter().eq(0..ITEMS as usize));
    assert_eq!(map.get(&ITEMS), None);
}

#[test]
fn the_slices_of_an_arena_do_not_overlap_whatever_their_lengths() {
    let arena = Arena::<AtomicU32>::default();
    let length = |n: u32| if n % 500 == 499 { 5 * n } else { n % 23 };
    let results = race(&arena, |thread, mut arena| {
        Vec::from_iter((0..ITEMS / 10).map(|n| {
            let words = (0..length(n)).map(|_| n * THREADS + thread);
            arena.push(words, |entry, word| entry.store(word, Ordering::Relaxed))
        }))
    });
    for (thread, extents) in (0..).zip(results) {
        for (n, extent) in (0..).zip(extents) {
            let words = arena.get(extent).iter().map(|word| word.load(Ordering::Relaxed));
            assert!(words.eq((0..length(n)).map(|_| n * THREADS + thread)), "{n} of {thread}");
        }
    }
}

#[test]
fn a_word_of_a_matrix_is_unknown_or_right_while_it_grows() {
    let (rows, word) = (50, |row: u32, column: u32| 1 + (row << 16) + column);
    let results = race(&SharedMatrix::default(), |thread, mut matrix| {
        let mut known = 0;
        for (row, column) in (0..ITEMS).map(|n| (n % rows, n / rows * THREADS + thread)) {
            matrix.set(row, column, word(row, column));
            let found = matrix.get(row, column / 2);
            assert!(found == 0 || found == word(row, column / 2), "{found} at {row}, {column}");
            known += u32::from(found != 0);
        }
        known
    });
    assert!(results.iter().sum::<u32>() > ITEMS, "{results:?}");
}

#[test]
fn a_matrix_on_one_thread_keeps_all_words_in_its_array_and_beyond_it() {
    let columns = [0_u32, 1, 63, 64, 700, 9_000, 1 << 29];
    let all = Vec::from_iter([0_u32, 5, 90_000].into_iter().flat_map(|r| columns.map(|c| (r, c))));
    let mut matrix = SharedMatrix::default();
    for (added, (row, column)) in all.iter().enumerate() {
        matrix.set_bits(*row, *column, 1);
        matrix.set_bits(*row, *column, 4);
        for (n, (row, column)) in all.iter().enumerate() {
            assert_eq!(matrix.get(*row, *column), if n <= added { 5 } else { 0 });
        }
    }
    assert!((9_000..1 << 29).contains(&matrix.row(5_u32).len()));
}
