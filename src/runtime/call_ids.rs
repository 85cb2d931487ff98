//! The identifiers of the calls that a program makes at a deployed node.
//!
//! Node `i` of `n` owns the processes that are `i` modulo `n`, and reserves them on its disk before
//! it uses them. A process makes one call at a time. It retires after an unknown outcome, after its
//! last number, and when the node stops.
//!
//! A process has only 16 bits. If the protocol allows that, a node that has used all its processes
//! begins a new *generation* of them. A late message about an earlier call must then not count for
//! a new call with the same identifier. So the node also begins a new *epoch*, whose number is that
//! of the generation. Each datagram has its sender's epoch. A node adopts a later epoch, durably,
//! and drops the datagrams of earlier ones. Hence an old message is lost, and so is each message
//! that a node sends in reply to it.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Mutex;

use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use crate::protocol::{CallId, NodeId, ProcessId};

use super::disk::Disk;
use super::platform::lock;
use super::wire::{decode, encode};

/// The most processes that one save reserves. The first save of a boot reserves one, and each
/// further save twice as many, so that restarts waste few.
const RESERVATION_MAX: u16 = 64;

/// The number of processes that the nodes share. They are the highest ones: the clients of `serve`
/// count up from 0, and a node that takes over from `serve` can't know how far those of other nodes
/// have come.
const PROCESSES: u16 = 60_000;

/// The identifiers of one node.
pub(super) struct CallIds {
    me: NodeId,
    /// The number of processes in a generation.
    capacity: u16,
    may_reuse: bool,
    pool: Mutex<Pool>,
    /// Notified when a call has given its identifier back.
    given_back: Notify,
    file: tokio::sync::Mutex<ReservationFile>,
}

/// An identifier, and the generation in which it is unique.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct UniqueId {
    pub(super) generation: u64,
    pub(super) call: CallId,
}

/// The processes that have not retired.
#[derive(Default)]
struct Pool {
    generation: u64,
    /// The next calls of those without an open call. The last one has ended a call last.
    idle: Vec<CallId>,
    busy: BTreeSet<ProcessId>,
    /// The numbers with which new processes continue after unknown outcomes, as in a simulation.
    next_numbers: Vec<u16>,
}

struct ReservationFile {
    disk: Disk,
    saved: Reservation,
    /// The index of the next process among those of this node.
    next: u16,
    /// How many processes the next save reserves.
    amount: u16,
}

/// What is on the disk.
#[derive(Default, Serialize, Deserialize)]
struct Reservation {
    nodes: u8,
    epoch: u64,
    generation: u64,
    /// The processes before this index may have been used in this generation.
    end: u16,
    /// The processes that had an open call when this generation began. It leaves them out.
    skipped: BTreeSet<ProcessId>,
}

/// The number of processes that each of so many nodes owns.
pub(super) fn processes_per_node(nodes: u8) -> u16 {
    PROCESSES / u16::from(nodes)
}

/// The process of `node` with this index. The index 0 is the node's highest process.
fn process(node: NodeId, nodes: u8, index: u16) -> ProcessId {
    let nodes = u16::from(nodes);
    let highest = u16::MAX / nodes - 1;
    ProcessId(u16::from(node.0) + nodes * (highest - index))
}

fn file_name(node: NodeId) -> String {
    format!("{node}-calls")
}

impl CallIds {
    /// Whether a node's handle has used a folder.
    pub(super) fn are_saved(folder: &Path, node: NodeId) -> bool {
        Disk::exists(folder, &file_name(node))
    }

    /// Opens a node's identifiers for a new boot. It uses `capacity` processes in each generation.
    ///
    /// # Errors
    /// If the disk can't be used, or belongs to a system with another number of nodes.
    pub(super) async fn open(
        folder: &Path,
        me: NodeId,
        nodes: u8,
        capacity: u16,
        may_reuse: bool,
    ) -> io::Result<CallIds> {
        let (disk, found) = Disk::open(folder, &file_name(me)).await?;
        let mut file = ReservationFile { disk, saved: Reservation::default(), next: 0, amount: 1 };
        if let Some(found) = found {
            let refuse = |reason: String| {
                io::Error::new(
                    ErrorKind::InvalidData,
                    format!("{}: {reason}", found.file.display()),
                )
            };
            file.saved = decode(&found.bytes).ok_or_else(|| refuse("it is corrupt".to_owned()))?;
            if file.saved.nodes != nodes {
                return Err(refuse(format!(
                    "it is from a deployment with {} addresses, not {nodes}. Membership is fixed: \
                     restore the addresses, or start all nodes with empty folders",
                    file.saved.nodes
                )));
            }
        } else {
            file.saved.nodes = nodes;
            file.save().await?;
        }
        file.next = file.saved.end;
        let pool = Pool { generation: file.saved.generation, ..Pool::default() };
        let given_back = Notify::new();
        Ok(CallIds { me, capacity, may_reuse, pool: pool.into(), given_back, file: file.into() })
    }

    /// The identifier for a new call; `None` if all processes have retired, and none may be used
    /// again. If only busy ones are left, this waits for one of them. Fewer calls than `capacity`
    /// must be open.
    pub(super) async fn take(&self) -> io::Result<Option<UniqueId>> {
        loop {
            let given_back = self.given_back.notified();
            if let Some(id) = lock(&self.pool).take_idle() {
                return Ok(Some(id));
            }
            if let Some(id) = self.take_new().await? {
                return Ok(Some(id));
            }
            if lock(&self.pool).is_empty() {
                return Ok(None);
            }
            given_back.await;
        }
    }

    /// The first identifier of a new process, if one is left.
    async fn take_new(&self) -> io::Result<Option<UniqueId>> {
        let mut file = self.file.lock().await;
        loop {
            if file.next >= self.capacity {
                if !self.may_reuse {
                    return Ok(None);
                }
                file.begin_generation(&mut lock(&self.pool));
            }
            if file.next >= file.saved.end {
                file.saved.end = file.next.saturating_add(file.amount).min(self.capacity);
                file.amount = RESERVATION_MAX.min(2 * file.amount);
                file.save().await?;
            }
            let process = process(self.me, file.saved.nodes, file.next);
            file.next += 1;
            if !file.saved.skipped.contains(&process) {
                let mut pool = lock(&self.pool);
                pool.busy.insert(process);
                let call = CallId { process, number: pool.next_numbers.pop().unwrap_or(0) };
                return Ok(Some(UniqueId { generation: file.saved.generation, call }));
            }
        }
    }

    /// Takes back the identifier of a call that has ended. Its process goes on if the outcome
    /// `is_known`.
    pub(super) fn give_back(&self, id: UniqueId, is_known: bool) {
        let CallId { process, number } = id.call;
        let mut pool = lock(&self.pool);
        pool.busy.remove(&process);
        match number.checked_add(1).filter(|_| id.generation == pool.generation) {
            Some(number) if is_known => pool.idle.push(CallId { process, number }),
            Some(number) => pool.next_numbers.push(number),
            None => {}
        }
        self.given_back.notify_waiters();
    }

    /// Makes the node's epoch at least `epoch`, durably, and returns it.
    pub(super) async fn raise_epoch(&self, epoch: u64) -> io::Result<u64> {
        let mut file = self.file.lock().await;
        if epoch > file.saved.epoch {
            file.saved.epoch = epoch;
            file.save().await?;
        }
        Ok(file.saved.epoch)
    }
}

impl Pool {
    fn is_empty(&self) -> bool {
        self.idle.is_empty() && self.busy.is_empty()
    }

    fn take_idle(&mut self) -> Option<UniqueId> {
        let call = self.idle.pop()?;
        self.busy.insert(call.process);
        Some(UniqueId { generation: self.generation, call })
    }
}

impl ReservationFile {
    /// Retires all processes, and begins with the first again. The next reservation saves that.
    fn begin_generation(&mut self, pool: &mut Pool) {
        self.saved.epoch += 1;
        self.saved.generation = self.saved.epoch;
        self.saved.end = 0;
        self.saved.skipped.clone_from(&pool.busy);
        self.next = 0;
        pool.generation = self.saved.generation;
        pool.idle.clear();
        pool.next_numbers.clear();
    }

    async fn save(&mut self) -> io::Result<()> {
        let result = async {
            self.disk.save("", &encode(&self.saved)).await?;
            self.disk.sync().await
        };
        // Nothing that may be missing on the disk counts as reserved.
        result.await.inspect_err(|_| self.saved.end = self.next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_process_belongs_to_two_nodes_or_is_among_the_first_5000_of_serve() {
        for nodes in [1, 2, 3, 7, 63, 64] {
            let mut is_taken = vec![false; 1 << 16];
            is_taken[..5000].fill(true);
            for node in NodeId::all(nodes) {
                for index in 0..processes_per_node(nodes) {
                    let process = process(node, nodes, index);
                    let was_taken = std::mem::replace(&mut is_taken[usize::from(process.0)], true);
                    assert!(!was_taken, "{node} of {nodes} has {process:?}");
                }
            }
        }
    }
}
