//! ZooKeeper's lock: each client creates a sequential znode, and waits until few enough znodes
//! precede it.
//!
//! This model covers the mutex, the read-write lock and the semaphore of <cite>ZooKeeper's recipes
//! and Apache Curator</cite> (<https://zookeeper.apache.org/doc/current/recipes.html>,
//! <https://github.com/apache/curator>). A client that loses its connection does not know whether
//! its znode was created. It either calls `sync` and looks for a znode with its call id and
//! session, or it closes the session and starts again. If the client does not wait for the close,
//! its new session may still see the znode of the old one, which the server is about to delete.
//! The semaphore is a simplification: its holders are the first znodes of one queue, whereas
//! Curator's `InterProcessSemaphoreV2` counts leases under a mutex.
//!
//! Guarantees: among the clients with live sessions, the lock has no more holders than permits,
//! unless all holders are readers. No client waits forever. A client whose session has expired may
//! still believe that it holds the lock.
//!
//! Tolerates: reordering, delays, partitions, pauses. No single message is lost, but a connection
//! may be as a whole, and a session may expire. The store has no heartbeats by which it would
//! notice a crash, so the expiry of a session stands for the crash of its client.

use std::ops::ControlFlow::{self, Break, Continue};

use seedbed::client::{self, AnyValue, Connection, Recipe, Unanswered};
use seedbed::prelude::*;
use seedbed::{Shown, holds, show};

use super::store::{EXPIRES, GOES_ON, LOSES, Node, Request, Store, Znode, scenario, words};

#[derive(Debug, PartialEq)]
pub enum Bug {
    HoldsOn,
    OldNode,
    Orphan,
    NoSync,
    MissedWatch,
    KeepsPermit,
    NoIndex,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Waits for the lock; `true` acquires it as a reader, shared with other readers.
    Acquire(bool),
    /// Sends a request while the client holds the lock.
    Work,
    Release,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Ret {
    Done(Option<u32>),
    /// The client's own code threw an exception.
    Thrown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Lock {
    pub permits: usize,
    /// Whether a client abandons its session when the connection is lost.
    pub is_impatient: bool,
    /// How long a client that abandons its session waits for its `Close`, or `None` if it waits for
    /// the response.
    close_timeout: Option<u32>,
    session: u8,
    mine: Option<Znode>,
}

type Link<'a> = Connection<'a, Store>;

const WAITS: Marker<NodeId> = Marker::new("a client waits");
const SHARES: Marker<NodeId> = Marker::new("a client enters beside another");

impl Recipe for Lock {
    type Service = Store;
    type Op = Op;
    type Ret = Result<Ret, Unanswered>;

    async fn run(&mut self, op: Op, link: &Link<'_>) -> Self::Ret {
        let request = match (op, self.mine) {
            (Op::Acquire(is_shared), _) => {
                let turn = async |it: Lock| match it.turn(is_shared, link).await {
                    // The client continues in a new session, and will find that its znode is gone.
                    Err(Unanswered::Failed) => Ok(Continue(Lock { session: it.session + 1, ..it })),
                    other => other,
                };
                let Some(holder) = link.repeat(*self, turn).await? else { return Ok(Ret::Thrown) };
                *self = holder;
                return Ok(Ret::Done(self.mine.map(|it| it.number)));
            }
            (Op::Release, Some(mine)) => Request::Delete(mine.number),
            _ => Request::Sync,
        };
        let has_expired = self.ask(link, request).await == Err(Unanswered::Failed);
        self.session += u8::from(has_expired);
        self.mine.take_if(|_| op == Op::Release || has_expired && !link.has(Bug::HoldsOn));
        Ok(Ret::Done(None))
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Acquire(true) => show!(AcquireReadLock),
            Op::Acquire(false) => show!(Acquire),
            Op::Work | Op::Release => Shown::debug(op),
        }
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        match ret {
            Ok(Ret::Done(Some(sequence))) => show!(Acquired { sequence }),
            Ok(Ret::Done(None)) => show!(done),
            Ok(Ret::Thrown) => show!(exception),
            Err(_) => Shown::debug(ret),
        }
    }

    fn show_state(lock: &Self) -> Shown {
        show!(Lock { permits: lock.permits, session: lock.session })
            .field_if(lock.is_impatient, "after_connection_loss", &show!("new session"))
            .optional("close_timeout", lock.close_timeout)
            .optional("holds_with", lock.mine.as_ref().map(words::show_znode))
    }
}

impl Lock {
    async fn ask(&self, link: &Link<'_>, request: Request) -> Result<Vec<Znode>, Unanswered> {
        link.ask(((link.me, self.session), request), |nodes| nodes).await
    }

    fn owns(&self, node: &Znode, link: &Link<'_>) -> bool {
        node.call == link.call && (node.owner.1 == self.session || link.has(Bug::OldNode))
    }

    /// One step towards the lock.
    async fn turn(
        self,
        is_shared: bool,
        link: &Link<'_>,
    ) -> Result<ControlFlow<Option<Lock>, Lock>, Unanswered> {
        let Some(mine) = self.mine else { return self.create(is_shared, link).await.map(Continue) };
        let all = self.ask(link, Request::Children).await?;
        let Some(place) = all.iter().position(|it| *it == mine) else {
            let throws = is_shared && link.has(Bug::NoIndex);
            return Ok(if throws { Break(None) } else { Continue(Lock { mine: None, ..self }) });
        };
        let before = all[..place].iter().rev().filter(|it| !(is_shared && it.is_shared));
        let before: Vec<_> = before.take(self.permits).map(|it| it.number).collect();
        if before.len() < self.permits {
            if place > 0 {
                link.mark(SHARES, link.me);
            }
            return Ok(Break(Some(self)));
        }
        link.mark(WAITS, link.me);
        let watch = if link.has(Bug::MissedWatch) {
            Request::WatchChildren(None)
        } else {
            Request::WatchNodes(before)
        };
        self.ask(link, watch).await.map(|_| Continue(self))
    }

    async fn create(mut self, is_shared: bool, link: &Link<'_>) -> Result<Lock, Unanswered> {
        match self.ask(link, Request::Create(link.call, is_shared)).await {
            Err(Unanswered::TimedOut) if link.has(Bug::Orphan) => return Ok(self),
            Err(Unanswered::TimedOut) => {}
            created => return Ok(Lock { mine: created?.pop(), ..self }),
        }
        if self.is_impatient {
            if !link.has(Bug::KeepsPermit) {
                self.close(link).await?;
            }
            self.session += 1;
        } else if !link.has(Bug::NoSync) {
            self.ask(link, Request::Sync).await?;
        }
        let all = self.ask(link, Request::Children).await?;
        Ok(Lock { mine: all.into_iter().find(|it| self.owns(it, link)), ..self })
    }

    /// Closes the session. After a timeout, the server still has the session for a while.
    async fn close(&self, link: &Link<'_>) -> Result<(), Unanswered> {
        let Some(timeout) = self.close_timeout else {
            return self.ask(link, Request::Close).await.map(drop);
        };
        match link.ask_within(timeout, ((link.me, self.session), Request::Close), drop).await {
            Err(Unanswered::TimedOut) => Ok(()),
            answered => answered,
        }
    }
}

const FEW: &str = "no more live holders than permits";
const CLEAN: &str = "no call throws";

fn are_few(system: &System<'_, Node>) -> bool {
    // Only an expiry excuses a holder. A client must not hold the lock in a session that it closed.
    let may_expire = system.instance.params.faults.rare_timers > 0;
    let has_ended = |session| client::servers(system).any(|store| store.ended.contains(&session));
    let is_live = |session| !(may_expire && has_ended(session));
    let clients = client::clients::<Lock>(system);
    let live =
        clients.filter(|(node, it, op)| is_live((*node, it.session)) && *op != Some(&Op::Release));
    let holders: Vec<_> = live.filter_map(|(_, it, _)| Some((it.mine?, it.permits))).collect();
    holders.iter().all(|(node, permits)| {
        holds!(
            node.is_shared || holders.len() <= *permits,
            "the lock has permits: {permits}, but clients hold it with {:?}",
            Vec::from_iter(holders.iter().map(|(held, _)| words::show_znode(held)))
        )
    })
}

/// Each client acquires, works and releases. The first `readers` clients only read.
fn lock(name: &str, (permits, readers): (usize, u16), losses: u8) -> Scenario<Node> {
    let lock = Lock { permits, is_impatient: false, close_timeout: None, session: 0, mine: None };
    scenario(lock, losses)
        .named(format!("zookeeper-lock/{name}"))
        .prompt()
        .calls(3)
        .large(|world| world.clients(3).calls(6).pauses(2))
        .workload(move |it| {
            let round = [Op::Acquire(it.id < readers), Op::Work, Op::Release];
            // A client must not stop while it holds a lock that another one awaits.
            let is_last = u32::from(it.number) + 1 == it.params.calls;
            let op = match round[usize::from(it.number % 3)] {
                op if !is_last || it.params.clients <= readers.into() => op,
                Op::Work | Op::Release => Op::Release,
                op if it.number == 0 && usize::from(it.id) < permits.max(readers.into()) => op,
                Op::Acquire(_) => return None,
            };
            Some((it.node(), AnyValue::new(op)))
        })
        .always(FEW, are_few)
        .monitor(CLEAN, (), |(), event| match event {
            Event::Ended(call, Outcome::Ok(ret)) if ret.is(&Ok::<_, Unanswered>(Ret::Thrown)) => {
                Err(format!("{call} throws an exception"))
            }
            _ => Ok(()),
        })
}

const MISTAKE: &str = "Well-known mistake";

fn impatient(scenario: Scenario<Node>) -> Scenario<Node> {
    scenario.with(|config| config.recipe::<Lock>().is_impatient = true)
}

/// The scenarios of the mutex, in which a connection is lost.
fn connection_losses() -> Vec<Scenario<Node>> {
    let mutex = lock("mutex", (1, 0), 1)
        .about("After a connection loss, a client finds its own znode.")
        .covers([LOSES.name, WAITS.name]);
    let anew = impatient(mutex.variant("new-session"))
        .with(|config| config.recipe::<Lock>().close_timeout = Some(1))
        .about("After a connection loss, a client starts a new session while the old one closes.");
    vec![
        mutex.clone(),
        mutex
            .breaks(Bug::Orphan, GOES_ON)
            .about("A client creates a second znode, and waits forever behind its first.")
            .shows_bug(
                MISTAKE,
                "A create is retried after a connection loss, and leaves an orphan znode.",
            ),
        mutex
            .breaks(Bug::NoSync, GOES_ON)
            .about("A client looks for its znode on a lagging follower, without a sync."),
        mutex
            .breaks(Bug::MissedWatch, GOES_ON)
            .about(
                "The lock is released after a client has checked it but before the watch is set.",
            )
            .shows_bug(MISTAKE, "A watch is set after the check, and misses the change between."),
        anew.clone(),
        anew.breaks(Bug::OldNode, FEW)
            .about("A client adopts the znode of its old session, which the server then closes.")
            .shows_bug(
                "apache/curator#1018",
                "In a new session, a protected create finds the znode of the old session, which is \
                 about to end.",
            ),
    ]
}

pub fn scenarios() -> Vec<Scenario<Node>> {
    let expiry = lock("expiry", (1, 1), 0)
        .rare_timers(1)
        .about("A session expires, and its reader or writer loses the lock or its queue slot.")
        .covers([EXPIRES.name, WAITS.name]);
    let semaphore = impatient(lock("semaphore", (2, 0), 2))
        .clients(3)
        .about("A semaphore with two permits: an abandoned session returns its permit.")
        .unaffected(["reordering"], "a client has one request in flight at a time")
        .covers([SHARES.name, WAITS.name]);
    let others = vec![
        expiry.clone(),
        expiry
            .breaks(Bug::HoldsOn, FEW)
            .about("A client continues in a new session with the lock of its expired one.")
            .shows_bug(
                MISTAKE,
                "A client learns that its session has expired, and keeps its lock.",
            ),
        expiry
            .breaks(Bug::NoIndex, CLEAN)
            .about("A reader throws an exception because its znode is gone.")
            .shows_bug(
                "apache/curator#827",
                "A read lock throws if its znode was lost with the session.",
            ),
        lock("readers", (1, 2), 0)
            .clients(3)
            .about("Two readers share the lock, and a writer holds it exclusively.")
            .covers([SHARES.name, WAITS.name]),
        semaphore.clone(),
        semaphore
            .breaks(Bug::KeepsPermit, GOES_ON)
            .about("An abandoned session stays alive, and keeps its permit.")
            .shows_bug(MISTAKE, "A client opens a new session, and keeps the old one alive."),
        lock("only-readers", (1, u16::MAX), 0)
            .about("Readers that never release the lock don't block each other.")
            .calls(1)
            .large(|world| world.calls(2)),
        lock("all-faults", (1, 2), 2)
            .about("Readers and writers lose connections and sessions, pause, and are cut off.")
            .rare_timers(1)
            .large(|world| world.clients(5).rare_timers(3).partitions(2))
            .covers([LOSES.name, EXPIRES.name]),
    ];
    [connection_losses(), others].concat()
}
