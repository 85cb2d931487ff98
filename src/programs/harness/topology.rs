//! The topologies that the workload `broadcast` suggests to the nodes. They restrict no message.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Topology {
    Grid,
    Line,
    Total,
    #[serde(alias = "tree")]
    Tree2,
    Tree3,
    Tree4,
}

impl Topology {
    pub fn neighbours(self, nodes: usize, node: usize) -> impl Iterator<Item = usize> {
        (0..nodes).filter(move |&other| {
            other != node && self.has_edge(nodes, node.min(other), node.max(other))
        })
    }

    fn has_edge(self, nodes: usize, lower: usize, higher: usize) -> bool {
        let is_parent = |children: usize| (higher - 1) / children == lower;
        match self {
            Topology::Grid => {
                let side = (nodes - 1).isqrt() + 1;
                higher == lower + side || higher == lower + 1 && !higher.is_multiple_of(side)
            }
            Topology::Line => is_parent(1),
            Topology::Total => true,
            Topology::Tree2 => is_parent(2),
            Topology::Tree3 => is_parent(3),
            Topology::Tree4 => is_parent(4),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Topology::{self, *};

    #[test]
    fn five_nodes_have_the_neighbours_of_each_topology() {
        let of = |topology: Topology| {
            let lists = (0..5).map(|node| Vec::from_iter(topology.neighbours(5, node)));
            format!("{:?}", Vec::from_iter(lists))
        };
        assert_eq!(of(Grid), "[[1, 3], [0, 2, 4], [1], [0, 4], [1, 3]]");
        assert_eq!(of(Line), "[[1], [0, 2], [1, 3], [2, 4], [3]]");
        assert_eq!(of(Tree2), "[[1, 2], [0, 3, 4], [0], [1], [1]]");
        assert_eq!(of(Tree4), "[[1, 2, 3, 4], [0], [0], [0], [0]]");
        assert_eq!(Total.neighbours(5, 2).count(), 4);
    }
}
