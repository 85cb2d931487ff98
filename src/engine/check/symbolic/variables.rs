//! The variables of the diagram, from the top: `n0`, the links between `n0` and `n1`, `n1`, the
//! links between `n1` and `n2`, those between `n0` and `n2`, `n2`, and so on.
//!
//! So the links of two nodes lie between them. A variable for each inbox or for each single link
//! makes a search two to three times slower.

use crate::protocol::NodeId;

/// The most nodes of a world. With more, the levels would not fit into a byte.
pub const NODES_MAX: u8 = 22;

/// The place of a variable, from 0 at the top.
pub type Level = u8;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Variable {
    Node(NodeId),
    /// The messages between two nodes, and perhaps those from one of them to itself.
    Links,
}

pub struct Variables {
    /// Each variable, with the first node at or below it.
    all: Vec<(Variable, NodeId)>,
    /// The level of each node, and of the link from each node to each.
    nodes: Vec<Level>,
    links: Vec<Vec<Level>>,
}

impl Variables {
    pub fn new(nodes: u8) -> Variables {
        let count = usize::from(nodes);
        let mut variables =
            Variables { all: Vec::new(), nodes: Vec::new(), links: vec![vec![1; count]; count] };
        for node in NodeId::all(nodes) {
            let me = node.index();
            for other in (0..me).rev() {
                let level = variables.add(Variable::Links, node);
                variables.links[me][other] = level;
                variables.links[other][me] = level;
                variables.links[me][me] = variables.links[me][me - 1];
            }
            let level = variables.add(Variable::Node(node), node);
            variables.nodes.push(level);
        }
        if nodes == 1 {
            variables.add(Variable::Links, NodeId(0));
        }
        variables
    }

    fn add(&mut self, variable: Variable, owner: NodeId) -> Level {
        self.all.push((variable, owner));
        self.count() - 1
    }

    pub fn count(&self) -> Level {
        self.all.len() as Level
    }

    #[inline]
    pub fn at(&self, level: Level) -> Variable {
        self.all[usize::from(level)].0
    }

    /// The only node whose steps may have this level as the highest one that they touch.
    #[inline]
    pub fn owner(&self, level: Level) -> Option<NodeId> {
        let (_, node) = self.all[usize::from(level)];
        (level <= self.of_node(node)).then_some(node)
    }

    #[inline]
    pub fn of_node(&self, node: NodeId) -> Level {
        self.nodes[node.index()]
    }

    #[inline]
    pub fn of_link(&self, from: NodeId, to: NodeId) -> Level {
        self.links[from.index()][to.index()]
    }
}
