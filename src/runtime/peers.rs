//! The addresses of all nodes. A host name is resolved again and again, because a peer may come
//! late, or restart with another address.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::protocol::NodeId;

use super::inbox::Tell;
use super::platform::{Task, blocking, lock, sleep};

/// The time between two lookups of a host name.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(2);

/// The addresses of all nodes, as one of them knows them.
pub(super) struct Peers {
    pub(super) me: NodeId,
    /// The addresses of each node, in ascending order. Messages go to the first.
    addresses: Mutex<Vec<Vec<SocketAddr>>>,
    tell: Tell,
    /// The nodes of which the log has said that they have other addresses.
    reported: Mutex<BTreeSet<NodeId>>,
}

/// The receiver of a datagram or a stream, as its sender knows it.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Recipient {
    node: NodeId,
    /// The number of all nodes.
    nodes: u8,
}

impl Peers {
    fn new(me: NodeId, addresses: Vec<Vec<SocketAddr>>, tell: Tell) -> Arc<Peers> {
        Arc::new(Peers { me, addresses: Mutex::new(addresses), tell, reported: Mutex::default() })
    }

    /// Peers whose addresses never change.
    pub(super) fn fixed(me: NodeId, addresses: &[SocketAddr], tell: Tell) -> Arc<Peers> {
        Peers::new(me, addresses.iter().map(|address| vec![*address]).collect(), tell)
    }

    /// Resolves addresses of the form `host:port`. A host with both kinds of address uses IPv4.
    ///
    /// # Errors
    /// If the node's own host is unknown, or the nodes could not reach each other.
    pub(super) async fn resolve(
        me: NodeId,
        names: &[String],
        tell: &Tell,
    ) -> io::Result<Arc<Self>> {
        let refuse = |node: NodeId, reason: &dyn std::fmt::Display| {
            let reason = format!("the address `{}` of {node} {reason}", names[node.index()]);
            io::Error::new(ErrorKind::InvalidInput, reason)
        };
        let own = look_up(&names[me.index()]).await;
        let own = own.map_err(|error| refuse(me, &format!("is no known `host:port`: {error}")))?;
        let own = own[0];
        let mut all: Vec<Vec<SocketAddr>> = Vec::new();
        for (node, name) in NodeId::all(u8::MAX).zip(names) {
            let found = if node == me { Ok(vec![own]) } else { look_up(name).await };
            let addresses = match found {
                Ok(found) => reachable(own, found, node == me).map_err(|why| refuse(node, &why))?,
                Err(error) if error.kind() == ErrorKind::InvalidInput => {
                    return Err(refuse(node, &format!("is no `host:port`: {error}")));
                }
                Err(error) => {
                    tell(&format!("the host of {node}, `{name}`, is not known yet: {error}"));
                    Vec::new()
                }
            };
            let is_shared = |other: &Vec<SocketAddr>| !other.is_empty() && *other == addresses;
            if let Some(other) = all.iter().position(is_shared) {
                return Err(refuse(node, &format!("is also that of n{other}")));
            }
            all.push(addresses);
        }
        let peers = Peers::new(me, all, Arc::clone(tell));
        for (node, name) in NodeId::all(u8::MAX).zip(names) {
            if node != me && name.parse::<SocketAddr>().is_err() {
                Task::spawn(Arc::clone(&peers).follow(node, name.clone()));
            }
        }
        Ok(peers)
    }

    /// Keeps a node's addresses up to date. While a lookup fails, the last ones stay.
    async fn follow(self: Arc<Self>, node: NodeId, name: String) {
        loop {
            sleep(LOOKUP_INTERVAL).await;
            let Ok(found) = look_up(&name).await else { continue };
            let Ok(addresses) = reachable(self.own(), found, false) else { continue };
            let known = &mut lock(&self.addresses)[node.index()];
            if *known != addresses {
                *known = addresses;
                lock(&self.reported).remove(&node);
            }
        }
    }

    /// All nodes, including this one.
    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        NodeId::all(u8::MAX).take(lock(&self.addresses).len())
    }

    /// The address at which this node listens.
    pub(super) fn own(&self) -> SocketAddr {
        lock(&self.addresses)[self.me.index()][0]
    }

    /// The address of a node, if it is known.
    pub(super) fn address(&self, node: NodeId) -> Option<SocketAddr> {
        lock(&self.addresses).get(node.index())?.first().copied()
    }

    /// Whether a node has this address.
    pub(super) fn has(&self, node: NodeId, address: SocketAddr) -> bool {
        lock(&self.addresses).get(node.index()).is_some_and(|known| known.contains(&address))
    }

    /// A node as the receiver of what this one sends.
    pub(super) fn recipient(&self, node: NodeId) -> Recipient {
        Recipient { node, nodes: self.nodes().count() as u8 }
    }

    /// Whether the `recipient` that the node `from` names has this node's id and cluster size.
    /// Otherwise a message would reach the wrong node, or count for another majority. A message of
    /// seedbed 0.3.0 names none, and is accepted.
    pub(super) fn is_meant(&self, from: NodeId, recipient: Option<Recipient>) -> bool {
        let own = self.recipient(self.me);
        let Some(Recipient { node, nodes }) = recipient.filter(|it| *it != own) else {
            return true;
        };
        let Recipient { node: me, nodes: own_nodes } = own;
        self.report(from, &format!("takes {me} of {own_nodes} nodes for {node} of {nodes}"));
        false
    }

    /// Whether a datagram of the node `from` may come from this address. If not, the log says so.
    pub(super) fn sends_from(&self, from: NodeId, address: SocketAddr) -> bool {
        let is_known = self.has(from, address);
        if !is_known && let Some(known) = self.address(from) {
            self.report(from, &format!("sends from {address}, and not from {known}"));
        }
        is_known
    }

    /// Whether a stream of the node `from` may come from this host. If not, the log says so.
    pub(super) fn connects_from(&self, from: NodeId, host: IpAddr) -> bool {
        let is_known = self.is_on(from, host);
        if !is_known && let Some(known) = self.address(from) {
            self.report(from, &format!("connects from {host}, and not from {}", known.ip()));
        }
        is_known
    }

    /// Says once that the node `from` has other addresses than this one, and how that shows. With
    /// host names, that may only last until the next lookup.
    fn report(&self, from: NodeId, symptom: &str) {
        if lock(&self.reported).insert(from) {
            (self.tell)(&format!(
                "{from} {symptom}, so its messages are dropped. If that lasts, give all nodes \
                 the same addresses, in the same order"
            ));
        }
    }

    /// Whether a node is on the host with this address.
    pub(super) fn is_on(&self, node: NodeId, host: IpAddr) -> bool {
        let addresses = lock(&self.addresses);
        addresses.get(node.index()).is_some_and(|known| known.iter().any(|it| it.ip() == host))
    }
}

/// At least one address for a name, in ascending order, and so with those of IPv4 first.
async fn look_up(name: &str) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = name.parse() {
        return Ok(vec![address]);
    }
    let name = name.to_owned();
    let found: BTreeSet<SocketAddr> =
        blocking(move || Ok(name.to_socket_addrs()?.collect())).await?;
    if found.is_empty() {
        return Err(ErrorKind::NotFound.into());
    }
    Ok(Vec::from_iter(found))
}

/// Those of a node's addresses that a socket at the address `own` can reach, or why there are none.
fn reachable(
    own: SocketAddr,
    mut found: Vec<SocketAddr>,
    is_own: bool,
) -> Result<Vec<SocketAddr>, String> {
    found.retain(|address| address.is_ipv4() == own.is_ipv4());
    let reason = match found.first() {
        None => format!("has another version of IP than this node's own address, {own}"),
        Some(first) if first.port() == 0 => "has the port 0".to_owned(),
        Some(first) if first.ip().is_unspecified() && !is_own => "names no host".to_owned(),
        Some(first) if own.ip().is_loopback() && !first.ip().is_loopback() => {
            format!("can't be reached from this node's own address, {own}, which is on loopback")
        }
        Some(_) => return Ok(found),
    };
    Err(reason)
}
