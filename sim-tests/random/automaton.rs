//! The node that follows a table: as a protocol or as a library, on a plain disk or on files.

use std::marker::PhantomData;
use std::ops::Deref;

use seedbed::files::{FileError, FileSystem, Files};
use seedbed::library::{self, Adapter, Library};
use seedbed::prelude::*;
use seedbed::protocol::Value;
use seedbed::scenario::Interchange;
use seedbed::world::Renaming;

use super::table::{FUEL, HORIZON, Instruction, Role, Table, Trigger};

/// The mark of [`Instruction::Alarm`].
pub const ALARM: &str = "alarm";

/// The mark of a final call. Its value is the phase of the node.
pub const READ: &str = "read";

/// The marks of [`Instruction::MarkPhase`], by phase. Their value is the node.
pub const PHASE_MARKS: [&str; 4] = ["first", "second", "third", "fourth"];

/// The name of the only file.
const FILE: &str = "phase";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Work,
    Final,
}

/// The number of a message, and the friend of its sender.
pub type Message = (u8, Option<NodeId>);

/// The result of a call: for [`Instruction::Report`], the phase and the friend of the node.
pub type Reply = Option<(u8, Option<NodeId>)>;

/// A disk that keeps a phase.
pub trait Storage: Value + Default {
    fn load<P: Protocol<Disk = Self>>(ctx: &mut Context<P>) -> u8;
    fn save<P: Protocol<Disk = Self>>(ctx: &mut Context<P>, phase: u8) -> Result<(), FileError>;
    fn sync<P: Protocol<Disk = Self>>(ctx: &mut Context<P>) -> Result<(), FileError>;
}

impl Storage for u8 {
    fn load<P: Protocol<Disk = Self>>(ctx: &mut Context<P>) -> u8 {
        *ctx.disk()
    }

    fn save<P: Protocol<Disk = Self>>(ctx: &mut Context<P>, phase: u8) -> Result<(), FileError> {
        ctx.save(phase);
        Ok(())
    }

    fn sync<P: Protocol<Disk = Self>>(ctx: &mut Context<P>) -> Result<(), FileError> {
        ctx.sync();
        Ok(())
    }
}

impl Storage for Files<u8> {
    fn load<P: Protocol<Disk = Self>>(ctx: &mut Context<P>) -> u8 {
        ctx.read(FILE).unwrap_or_default().into_iter().flatten().next().unwrap_or(0)
    }

    fn save<P: Protocol<Disk = Self>>(ctx: &mut Context<P>, phase: u8) -> Result<(), FileError> {
        if !ctx.exists(FILE) {
            ctx.create(FILE)?;
        }
        match ctx.read(FILE)?[..] {
            [] => ctx.append(FILE, phase),
            [Ok(saved)] if saved == phase => Ok(()),
            _ => ctx.overwrite(FILE, 0, phase),
        }
    }

    fn sync<P: Protocol<Disk = Self>>(ctx: &mut Context<P>) -> Result<(), FileError> {
        ctx.fsync(FILE)?;
        ctx.fsync_dir()
    }
}

/// What all protocols that follow a table share.
pub trait Tabular:
    Protocol<Config = Table, Msg = Message, Timer = u8, Disk: Storage, Op = Op, Ret = Reply>
{
    fn phase(&self) -> u8;
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Automaton {
    pub phase: u8,
    pub boot_phase: u8,
    pub friend: Option<NodeId>,
    pub fuel: u8,
    calls: Vec<CallId>,
}

impl Automaton {
    fn boot<P: Tabular>(ctx: &mut Context<P>) -> Automaton {
        let phase = P::Disk::load(ctx);
        let mut node =
            Automaton { phase, boot_phase: 0, friend: None, fuel: FUEL, calls: Vec::new() };
        node.react(Trigger::Boot, [None; 2], ctx);
        node
    }

    fn step<P: Tabular>(&mut self, input: Input<P>, ctx: &mut Context<P>) {
        let trigger = match input {
            Recv(from, (message, named)) => {
                return self.react(Trigger::Message(message), [Some(from), named], ctx);
            }
            Fired(timer) => Trigger::Timer(timer),
            Call(call, Op::Work) => {
                self.calls.push(call);
                Trigger::Call
            }
            Call(call, Op::Final) => {
                ctx.mark(READ, self.phase.into());
                self.calls.insert(0, call);
                Trigger::FinalCall
            }
            Cancel(call) => return self.calls.retain(|open| *open != call),
        };
        self.react(trigger, [None; 2], ctx);
    }

    fn react<P: Tabular>(
        &mut self,
        trigger: Trigger,
        [sender, named]: [Option<NodeId>; 2],
        ctx: &mut Context<P>,
    ) {
        use Instruction::*;
        let table = ctx.config;
        let Some(reaction) = table.get(&(ctx.me, self.phase, trigger)) else { return };
        for instruction in reaction {
            match *instruction {
                IfChosen if ctx.choose(2) == 0 => return,
                IfLate if ctx.now() < HORIZON => return,
                IfDueSoon if ctx.left(&0).is_some_and(|left| left > 1) => return,
                IfFuel if self.fuel == 0 => return,
                IfFuel => self.fuel -= 1,
                Save if P::Disk::save(ctx, self.phase).is_err() => return ctx.exit(),
                Sync if P::Disk::sync(ctx).is_err() => return ctx.exit(),
                IfChosen | IfLate | IfDueSoon | Save | Sync => {}
                Enter(phase) => self.phase = phase,
                Fork(one, other) => self.phase = [one, other][ctx.choose(2) as usize],
                Send(to, message) => ctx.send(to, (message, self.friend)),
                Tell(Role::Others, message) => ctx.broadcast(ctx.others(), (message, self.friend)),
                Tell(Role::Sender, message) => ctx.broadcast(sender, (message, self.friend)),
                Tell(Role::Friend, message) => ctx.broadcast(self.friend, (message, self.friend)),
                Befriend => self.friend = named.or(sender).or(self.friend),
                NoteBoot => self.boot_phase = self.phase,
                Arm(timer, delay) => ctx.arm(timer, delay),
                Disarm(timer) => ctx.disarm(timer),
                Answer | Report if self.calls.is_empty() => {}
                Answer => ctx.reply(self.calls.remove(0), None),
                Report => ctx.reply(self.calls.remove(0), Some((self.phase, self.friend))),
                MarkPhase => ctx.mark(PHASE_MARKS[usize::from(self.phase)], ctx.me.0.into()),
                Alarm => ctx.mark(ALARM, 0),
                Exit => return ctx.exit(),
            }
        }
    }
}

/// An automaton with the disk `D`. It is both a protocol and a library.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Node<D>(Automaton, PhantomData<D>);

/// The protocol with a plain disk.
pub type Machine = Node<u8>;

impl<D> Deref for Node<D> {
    type Target = Automaton;

    fn deref(&self) -> &Automaton {
        &self.0
    }
}

impl Interchange for Machine {
    fn renamed(&self, by: &Renaming) -> Self {
        let friend = self.friend.map(|node| by.node(node));
        let calls = self.calls.iter().map(|call| by.call(*call)).collect();
        Node(Automaton { friend, calls, ..self.0 }, PhantomData)
    }

    fn renamed_msg((number, named): &Message, by: &Renaming) -> Message {
        (*number, named.map(|node| by.node(node)))
    }

    fn renamed_ret(reply: &Reply, by: &Renaming) -> Reply {
        reply.map(|(phase, friend)| (phase, friend.map(|node| by.node(node))))
    }
}

impl<D: Storage> Protocol for Node<D> {
    types!(Config = Table, Msg = Message, Timer = u8, Disk = D, Op = Op, Ret = Reply);

    fn boot(ctx: &mut Context<Self>) -> Self {
        Node(Automaton::boot(ctx), PhantomData)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        self.0.step(input, ctx);
    }
}

impl<D: Storage> Library for Node<D> {
    types!(Config = Table, Msg = Message, Timer = u8, Disk = D, Op = Op, Ret = Reply);
    type View = Automaton;

    fn boot(ctx: &mut library::Context<Self>) -> Self {
        Node(Automaton::boot(ctx), PhantomData)
    }

    fn step(&mut self, input: library::Input<Self>, ctx: &mut library::Context<Self>) {
        self.0.step(input, ctx);
    }

    fn view(&self) -> Automaton {
        self.0.clone()
    }
}

impl<D: Storage> Tabular for Node<D> {
    fn phase(&self) -> u8 {
        self.0.phase
    }
}

impl<D: Storage> Tabular for Adapter<Node<D>> {
    fn phase(&self) -> u8 {
        self.view().phase
    }
}
