//! A lookup in the hash ring, beside one in the crate `hashring`, each with its own hash function.

use std::hint::black_box;
use std::time::Instant;

use hashring::HashRing;
use models::caches::ring::Ring;

const POINTS: u32 = 100;

/// The nanoseconds for each key, in the median of five rounds.
fn time(keys: &[String], look_up: impl Fn(&String) -> bool) -> f64 {
    let round = |_| {
        let begin = Instant::now();
        assert!(keys.iter().all(&look_up));
        begin.elapsed().as_secs_f64() * 1e9 / keys.len() as f64
    };
    let mut times = [(); 5].map(round);
    times.sort_by(f64::total_cmp);
    times[2]
}

fn main() {
    let keys: Vec<_> = (0..200_000).map(|n| format!("data{n}")).collect();
    println!("| nodes | seedbed, ns | hashring, ns | times as fast |\n|--:|--:|--:|--:|");
    for nodes in [3, 30, 300] {
        let (mut ours, mut theirs) = (Ring::new(POINTS), HashRing::new());
        for node in 0..nodes {
            ours.join(&format!("node{node}"));
            theirs.batch_add((0..POINTS).map(|point| (node, point)).collect());
        }
        let ours = time(&keys, |key| black_box(ours.node(key)).is_some());
        let theirs = time(&keys, |key| black_box(theirs.get(key)).is_some());
        println!("| {nodes} | {ours:.0} | {theirs:.0} | {:.2} |", theirs / ours);
    }
}
