//! The processes of a run, under the supervisor or in real time.

use std::io;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use seedbed::world::digest_of;
use seedbed_supervisor::{Output, Process, RealProcess};
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use crate::program::Program;
use crate::time::Time;

/// In real time, programs block while this many outputs are unread.
const UNREAD_MAX: usize = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    Deterministic,
    RealTime,
}

enum Running {
    Supervised(Box<Process>),
    Real(Box<RealProcess>),
}

#[derive(Default)]
struct Slot {
    running: Option<Running>,
    /// How often the node has crashed.
    incarnation: u64,
}

/// What a process has written in real time.
pub struct Written {
    pub node: usize,
    pub output: Output,
    incarnation: u64,
}

/// The fields are dropped in this order: no writer stays blocked, and no folder is still in use.
pub struct Host<'a> {
    written: Receiver<Written>,
    slots: Vec<Slot>,
    folders: TempDir,
    writer: SyncSender<Written>,
    program: &'a Program,
    mode: Mode,
    began: Instant,
}

impl<'a> Host<'a> {
    pub fn new(program: &'a Program, mode: Mode, nodes: usize) -> io::Result<Host<'a>> {
        let (writer, written) = sync_channel(UNREAD_MAX);
        let slots = (0..nodes).map(|_| Slot::default()).collect();
        let folders = crate::scratch::folder()?;
        Ok(Host { written, slots, folders, writer, program, mode, began: Instant::now() })
    }

    pub fn start(&mut self, node: usize, seed: u64) -> io::Result<()> {
        let folder = self.folders.path().join(format!("n{node}"));
        std::fs::create_dir_all(&folder)?;
        let incarnation = self.slots[node].incarnation;
        let launch = self.program.launch(folder, digest_of(&(seed, node as u64, incarnation)));
        self.slots[node].running = Some(match self.mode {
            Mode::Deterministic => Running::Supervised(Box::new(Process::spawn(&launch)?)),
            Mode::RealTime => {
                let writer = self.writer.clone();
                // Nobody listens once the run has ended.
                let pass_on = move |output| _ = writer.send(Written { node, output, incarnation });
                Running::Real(Box::new(RealProcess::spawn(&launch, pass_on)?))
            }
        });
        Ok(())
    }

    pub fn kill(&mut self, node: usize) {
        self.slots[node].running = None;
        self.slots[node].incarnation += 1;
    }

    /// Lets a node run, with a line of input or without. In real time, its output comes later.
    pub fn step(&mut self, node: usize, nanoseconds: u64, line: Option<&str>) -> Output {
        match (&mut self.slots[node].running, line) {
            (Some(Running::Supervised(process)), _) => {
                return process.step(nanoseconds, line);
            }
            (Some(Running::Real(process)), Some(line)) => process.send(line),
            _ => {}
        }
        Output::default()
    }

    pub fn set_clock_offset(&mut self, node: usize, milliseconds: i64) {
        if let Some(Running::Supervised(process)) = &mut self.slots[node].running {
            process.set_clock_offset(milliseconds * 1_000_000);
        }
    }

    /// Lets time pass until `due`, or in real time until a node writes or Ctrl-C is pressed.
    /// Returns the time then.
    pub fn wait(&mut self, due: Time) -> (Time, Option<Written>) {
        const POLLING_INTERVAL: Duration = Duration::from_millis(100);
        while self.mode == Mode::RealTime
            && !seedbed::process::interrupted()
            && let Some(left) = Duration::from_micros(due).checked_sub(self.began.elapsed())
        {
            if let Ok(written) = self.written.recv_timeout(left.min(POLLING_INTERVAL))
                && written.incarnation == self.slots[written.node].incarnation
            {
                return (due.min(self.began.elapsed().as_micros() as Time), Some(written));
            }
        }
        (due, None)
    }
}
