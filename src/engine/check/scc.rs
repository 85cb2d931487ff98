//! Strongly connected components, by Tarjan's algorithm ("Depth-First Search and Linear Graph
//! Algorithms", 1972), with an explicit stack instead of recursion.

/// Marks a state whose component is known.
const DONE: u32 = u32::MAX;

/// Passes the members of each component that can be reached from `roots` to `take`. States are
/// numbered from 0 to `states`. `edge` returns the target of a state's n-th edge, `Some(None)` for
/// an edge to ignore, and `None` after the last edge. The time is linear in the number of edges.
pub fn components(
    states: usize,
    roots: impl Iterator<Item = u32>,
    edge: impl Fn(u32, usize) -> Option<Option<u32>>,
    mut take: impl FnMut(&[u32]),
) {
    // When each state was discovered, from 1, and the earliest state that it is known to reach.
    let (mut discovered, mut low) = (vec![0; states], vec![0; states]);
    let (mut clock, mut open) = (0, Vec::new());
    let mut path: Vec<(u32, usize)> = Vec::new();
    for root in roots {
        if discovered[root as usize] == 0 {
            path.push((root, 0));
        }
        while let Some((state, next)) = path.last_mut() {
            let here = *state as usize;
            if discovered[here] == 0 {
                clock += 1;
                (discovered[here], low[here]) = (clock, clock);
                open.push(*state);
            }
            if let Some(to) = edge(*state, *next) {
                *next += 1;
                let there = to.map_or(here, |to| to as usize);
                if discovered[there] == 0 {
                    path.push((there as u32, 0));
                } else if low[there] != DONE {
                    low[here] = low[here].min(discovered[there]);
                }
                continue;
            }
            let reached = low[here];
            if reached == discovered[here] {
                let first = open.iter().rposition(|other| other == state).expect("it is open");
                take(&open[first..]);
                for member in open.drain(first..) {
                    low[member as usize] = DONE;
                }
            }
            path.pop();
            if reached != discovered[here]
                && let Some((before, _)) = path.last()
            {
                let before = *before as usize;
                low[before] = low[before].min(reached);
            }
        }
    }
}

/// For each vertex of a graph, the number of its component. `edges` has the targets of each vertex.
pub fn numbered(edges: &[Vec<u32>]) -> Vec<u32> {
    let (mut component, mut count) = (vec![0; edges.len()], 0);
    let edge = |from: u32, n: usize| edges[from as usize].get(n).map(|to| Some(*to));
    components(edges.len(), 0..edges.len() as u32, edge, |members| {
        count += 1;
        for member in members.iter() {
            component[*member as usize] = count;
        }
    });
    component
}
