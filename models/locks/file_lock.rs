//! A lock on a shared file, which writers truncate and fill block by block.
//!
//! Node 0 stores the file, and grants its lock as a lease with a fencing token, as in
//! <cite>Burrows, The Chubby Lock Service for Loosely-Coupled Distributed Systems (OSDI
//! 2006)</cite>, <https://research.google.com/archive/chubby-osdi06.pdf>. A lease may expire when
//! its holder has written only part of the file. The last block is a checksum of the others.
//! Readers take no lock, and verify the checksum. This is the "sanity check at every step" that
//! Nathan Kozyra recommends in *Mastering Concurrency in Go* (2014), chapter 4,
//! <https://www.packtpub.com/application-development/mastering-concurrency-go>.
//!
//! Guarantees, no matter when leases expire and writers crash: if the server checks tokens, all
//! blocks of the file come from one writer. The file may still be torn, but a reader can tell a
//! torn file from a complete one, even if the server checks no tokens.
//!
//! Tolerates: reordering, delays, pauses, crashes, torn steps, cancels. Only clients may crash or
//! pause.

mod words;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash};
use seedbed::scenario::Node;
use seedbed::{Shown, holds, show};

use super::{EXPECTED, FREE, alone, without_timers};

const SERVER: NodeId = NodeId(0);

/// The number of blocks in a complete file, including the checksum.
const BLOCKS: usize = 3;

pub type Token = u32;
pub type Block = u32;

#[derive(Debug, PartialEq)]
pub enum Bug {
    Unfenced,
    NoChecksum,
}

/// Bugs that release the lock too early or too late.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ReleaseBug {
    /// The first block releases the lock.
    ReleasesEarly,
    /// The last block does not release the lock.
    KeepsLock,
    /// The server arms no timer for a lease.
    NeverExpires,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Fills the file with this value. Fails if the lock is taken.
    Write(Block),
    Read,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Ret {
    Written,
    /// The lease expired before the file was complete.
    Expired,
    Whole(Vec<Block>),
    Torn,
}

/// The messages. Each is sent as a pair `(call, message)`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Lock,
    Taken,
    Truncate(Token),
    /// Appends a block. The flag marks the last block, which releases the lock.
    Append(Token, Block, bool),
    /// The successful response to `Lock`, `Truncate` and `Append`.
    Go(Token),
    Expired,
    Read,
    File(Vec<Block>),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct FileLock {
    /// Each block, with the token of its writer for the property alone.
    file: Vec<(Block, Token)>,
    token: Token,
    is_locked: bool,
    /// At a client: its call, and how many of its requests have been answered.
    open: Option<(CallId, Op, usize)>,
}

const REFUSES: Marker<Token> = Marker::new("an old token is refused");
const TORN: Marker<NodeId> = Marker::new("a reader finds a torn file");
const MIXED: Marker<NodeId> = Marker::new("a file of full length has a wrong checksum");

impl Protocol for FileLock {
    types!(Msg = (CallId, Msg), Op = Op, Ret = Ret);

    fn boot(_: &mut Context<Self>) -> Self {
        FileLock::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Recv(from, (call, request)) if ctx.me == SERVER => {
                let answer = self.answer(request, ctx);
                ctx.send(from, (call, answer));
            }
            Fired(()) => self.is_locked = false,
            Call(call, _) if self.open.is_some() => ctx.fail(call),
            Call(call, op) => {
                self.open = Some((call, op, 0));
                ctx.send(SERVER, (call, if op == Op::Read { Msg::Read } else { Msg::Lock }));
            }
            Recv(_, (call, answer)) if let Some(open) = self.open.take_if(|it| it.0 == call) => {
                match (answer, open) {
                    (Msg::Go(token), (_, op @ Op::Write(data), done)) if done <= BLOCKS => {
                        let request = match done.checked_sub(1) {
                            None => Msg::Truncate(token),
                            Some(n) => Msg::Append(token, blocks(data)[n], done == BLOCKS),
                        };
                        self.open = Some((call, op, done + 1));
                        ctx.send(SERVER, (call, request));
                    }
                    (Msg::Go(_), _) => ctx.reply(call, Ret::Written),
                    (Msg::Expired, _) => ctx.reply(call, Ret::Expired),
                    (Msg::File(file), _) => {
                        let read = read(file, ctx);
                        ctx.reply(call, read);
                    }
                    _ => ctx.fail(call),
                }
            }
            Recv(..) | Cancel(_) => {}
        }
    }

    fn node_role(node: NodeId, _: &()) -> Option<&'static str> {
        Some(if node == SERVER { "file server" } else { "client" })
    }

    fn show_msg((call, msg): &(CallId, Msg)) -> Shown {
        words::message(msg).field("call", call)
    }

    fn show_timer((): &()) -> Shown {
        show!("lease timer")
    }

    fn show_ret(ret: &Ret) -> Shown {
        match ret {
            Ret::Expired => show!(LeaseExpired),
            Ret::Whole(blocks) => show!(CompleteFile { blocks }),
            Ret::Torn => show!(TornFile),
            Ret::Written => show!(Written),
        }
    }

    fn show_state(node: &Self) -> Shown {
        words::state(node)
    }
}

impl FileLock {
    fn answer(&mut self, request: Msg, ctx: &mut Context<Self>) -> Msg {
        match request {
            Msg::Lock if !self.is_locked => {
                (self.token, self.is_locked) = (self.token + 1, true);
                if !ctx.has(ReleaseBug::NeverExpires) {
                    ctx.arm((), 1..=30);
                }
                Msg::Go(self.token)
            }
            Msg::Truncate(token) | Msg::Append(token, ..)
                if token < self.token && !ctx.has(Bug::Unfenced) =>
            {
                ctx.mark(REFUSES, token);
                Msg::Expired
            }
            Msg::Truncate(token) => {
                self.file.clear();
                Msg::Go(token)
            }
            Msg::Append(token, block, is_last) => {
                self.file.push((block, token));
                let releases = is_last || ctx.has(ReleaseBug::ReleasesEarly);
                if releases && token == self.token && !ctx.has(ReleaseBug::KeepsLock) {
                    self.is_locked = false;
                    ctx.disarm(());
                }
                Msg::Go(token)
            }
            Msg::Read => Msg::File(self.file.iter().map(|it| it.0).collect()),
            _ => Msg::Taken,
        }
    }
}

fn checksum(data: &[Block]) -> Block {
    crc32fast::hash(&Vec::from_iter(data.iter().flat_map(|block| block.to_le_bytes())))
}

/// The whole file of a writer.
fn blocks(data: Block) -> [Block; BLOCKS] {
    [data, data, checksum(&[data, data])]
}

fn read(file: Vec<Block>, ctx: &mut Context<FileLock>) -> Ret {
    match file.split_last() {
        Some((sum, data)) if file.len() == BLOCKS => {
            if *sum == checksum(data) || ctx.has(Bug::NoChecksum) {
                return Ret::Whole(file);
            }
            ctx.mark(MIXED, ctx.me);
        }
        _ => ctx.mark(TORN, ctx.me),
    }
    Ret::Torn
}

const ONE: &str = "all blocks are of one writer";
const WHOLE: &str = "what a reader takes for whole is the file of one writer";
const FINISHES: &str = "a writer whose lease lasts can finish";

/// The scenarios. The first client reads, and the others write.
pub fn scenarios() -> Vec<Scenario<FileLock>> {
    let read = base()
        .rare(|()| true)
        .small(|world| world.nodes(4).clients(3).rare_timers(1).crashes(1))
        .large(|world| world.nodes(5).clients(4).calls(15).rare_timers(20).crashes(2).pauses(3));
    let fenced = read
        .clone()
        .about("A lease expires in the middle of the file, and the server rejects the rest.")
        .each_node(ONE, has_one_writer)
        .covers([REFUSES.name, TORN.name]);
    let checksum = read
        .variant("checksum")
        .about("The server accepts any token, but the checksum reveals interleaved writers.")
        .with_bug(Bug::Unfenced)
        .covers([MIXED.name]);
    let (alone, no_expiry, all_faults) = (lone_client(), no_expiry(), all_faults());
    vec![
        fenced.clone(),
        fenced
            .breaks(Bug::Unfenced, ONE)
            .about("A stale holder writes into the new holder's file."),
        checksum.clone(),
        checksum.breaks(Bug::NoChecksum, WHOLE).about("A reader does not verify the checksum."),
        alone.clone(),
        alone
            .breaks(ReleaseBug::KeepsLock, EXPECTED)
            .about("The lock stays taken after the last block, so the next write fails."),
        no_expiry.clone(),
        no_expiry
            .breaks(ReleaseBug::ReleasesEarly, FINISHES)
            .about("The first block releases the lock, and another writer takes over the file."),
        all_faults.clone(),
        all_faults
            .breaks(ReleaseBug::NeverExpires, FREE)
            .about("A writer crashes, and its lease never ends."),
    ]
}

fn base() -> Scenario<FileLock> {
    Scenario::<FileLock>::new()
        .named("file-lock/fenced")
        .servers(1)
        .steady_servers()
        .workload(|it| (it.node(), if it.id == 0 { Op::Read } else { Op::Write(it.unique()) }))
        .monitor(WHOLE, (), |(), event| match event {
            Event::Ended(call, Outcome::Ok(Ret::Whole(file))) if *file != blocks(file[0]) => {
                let whole = blocks(file[0]);
                Err(format!("{call} takes {file:?} for a whole file, instead of {whole:?}"))
            }
            _ => Ok(()),
        })
        .deployable()
}

/// Whether the blocks have one token, and are the beginning of one writer's file. The tokens alone
/// would not show a server that gives two writers the same token.
fn has_one_writer(server: &Node<'_, FileLock>) -> bool {
    let Some(&(data, token)) = server.file.first() else { return true };
    holds!(
        blocks(data).map(|block| (block, token)).starts_with(&server.file),
        "the file is {:?}",
        words::file(server)
    )
}

fn lone_client() -> Scenario<FileLock> {
    let script = |round| {
        let data = Block::from(round) + 1;
        vec![
            (Op::Write(data), Outcome::Ok(Ret::Written)),
            (Op::Read, Outcome::Ok(Ret::Whole(blocks(data).to_vec()))),
        ]
    };
    alone(without_timers(base().variant("alone")), script)
        .assumes(EXPECTED, &[NoCrash, NoCancel])
        .about("A lone client writes the whole file, and reads what it wrote.")
        .small(|world| world.nodes(2).calls(4))
        .large(|world| world.calls(10))
}

/// Writers that compete for the lock, while no lease expires.
fn no_expiry() -> Scenario<FileLock> {
    without_timers(base().variant("no-expiry"))
        .about("While its lease lasts, a writer keeps the lock and finishes its file.")
        .large(|world| world.nodes(4).clients(3).calls(10))
        .workload(|client| (client.node(), Op::Write(client.unique())))
        .monitor(FINISHES, (), |(), event| match event {
            Event::Ended(call, Outcome::Ok(Ret::Expired)) => Err(format!("{call} loses the lock")),
            _ => Ok(()),
        })
}

/// Every fault that the lock tolerates. The small world has a reader and two writers. In the large
/// world, two clients share each node.
///
/// One writer writes 0, which is also the checksum of no blocks. Only the file's length then tells
/// a reader that the first block is not a complete file.
fn all_faults() -> Scenario<FileLock> {
    base()
        .variant("all-faults")
        .about("Writers crash and cancel their calls, and the lock becomes free again.")
        .small(|world| world.nodes(4).clients(3).crashes(1))
        .large(|world| world.nodes(4).clients(6).calls(8).crashes(2).torn(1).pauses(3).cancels(2))
        .workload(|client| {
            let op = match (client.id, client.number) {
                (0, _) => Op::Read,
                (1, 0) => Op::Write(0),
                _ => Op::Write(client.unique()),
            };
            (client.node(), op)
        })
        .each_node(ONE, has_one_writer)
        .in_the_end(FREE, |system| {
            system.nodes().all(|node| {
                holds!(!node.is_locked, "the file is still locked with token {}", node.token)
            })
        })
}
