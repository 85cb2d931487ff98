//! Requests that name their servers.

use crate::protocol::{Delay, NodeId, Protocol, Value};

use super::log::{Connection, Unanswered, Wait};

/// Some servers, each of which gets the next request.
#[derive(Debug)]
#[must_use]
pub struct Servers<'a, S: Protocol> {
    connection: &'a Connection<'a, S>,
    nodes: Vec<NodeId>,
    within: Option<Delay>,
}

impl<S: Protocol> Connection<'_, S> {
    /// Names the servers of a request: `service.at([server]).ask(..)`.
    ///
    /// # Panics
    /// If there is none, or one is named twice.
    pub fn at(&self, servers: impl IntoIterator<Item = NodeId>) -> Servers<'_, S> {
        let nodes = Vec::from_iter(servers);
        assert!(!nodes.is_empty(), "a request names no server");
        for (n, node) in nodes.iter().enumerate() {
            assert!(!nodes[..n].contains(node), "a request names the server {node} twice");
        }
        Servers { connection: self, nodes, within: None }
    }
}

impl<S: Protocol> Servers<'_, S> {
    /// Waits for answers only so long.
    pub fn within(self, units: impl Into<Delay>) -> Self {
        Servers { within: Some(units.into()), ..self }
    }

    /// Goes on with the first answer, of which `keep` returns what the recipe needs.
    ///
    /// # Errors
    /// If no server answers.
    pub async fn ask<T: Value>(
        self,
        request: S::Op,
        keep: impl Fn(S::Ret) -> T,
    ) -> Result<T, Unanswered> {
        self.gather(1, request, |mut answers| keep(answers.remove(0).1)).await
    }

    /// Goes on when so many servers have answered. `keep` gets the answers in the order of their
    /// servers.
    ///
    /// # Errors
    /// If there can't be enough answers any more. The request has *failed* only if all have refused
    /// it.
    ///
    /// # Panics
    /// If `enough` is 0, or more than there are servers.
    pub async fn gather<T: Value>(
        self,
        enough: usize,
        request: S::Op,
        keep: impl Fn(Vec<(NodeId, S::Ret)>) -> T,
    ) -> Result<T, Unanswered> {
        let Servers { connection, nodes, within } = self;
        assert!((1..=nodes.len()).contains(&enough), "a request waits for {enough} of {nodes:?}");
        connection
            .wait(Wait { request: Some(request), within, from: Some((enough, nodes)) }, keep)
            .await
    }
}
