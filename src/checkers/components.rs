//! The strongly connected components of a directed graph, by Gabow's algorithm.

use crate::subject::NONE;

/// For each node its strongly connected component, which is named by one of its nodes.
pub fn components<I: Iterator<Item = u32>>(
    nodes: usize,
    successors: impl Fn(u32) -> I,
) -> Vec<u32> {
    let (mut component, mut depth) = (vec![NONE; nodes], vec![NONE; nodes]);
    let (mut stack, mut roots, mut path) = (Vec::new(), Vec::<u32>::new(), Vec::new());
    for first in 0..nodes as u32 {
        let mut next = Some(first);
        loop {
            match next.map(|node| (node, depth[node as usize], component[node as usize])) {
                Some((node, NONE, _)) => {
                    depth[node as usize] = stack.len() as u32;
                    roots.push(stack.len() as u32);
                    stack.push(node);
                    path.push((node, successors(node)));
                }
                Some((_, depth, NONE)) => roots.truncate(roots.partition_point(|it| *it <= depth)),
                _ => (),
            }
            let Some((node, edges)) = path.last_mut() else { break };
            next = edges.next();
            let node = *node;
            if next.is_none() {
                path.pop();
                if let Some(root) = roots.pop_if(|root| *root == depth[node as usize]) {
                    stack.drain(root as usize..).for_each(|it| component[it as usize] = node);
                }
            }
        }
    }
    component
}
