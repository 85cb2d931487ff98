//! The processes of a run, under the supervisor or in real time.

use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use seedbed_supervisor::disk::{Disk, PowerLoss, Uncovered};
use seedbed_supervisor::local::{Coverage, Devices, LocalProcess, OutsideFiles, Tracer};
use seedbed_supervisor::point::Observer;
use seedbed_supervisor::{Output, Preemption, RealProcess};
use seedbed_support::digest::digest_of;
use serde::{Deserialize, Serialize};

use crate::harness::outside::Outside;
use crate::harness::scratch;
use crate::harness::time::{NANOSECONDS, Time};
use crate::maelstrom::Test;
use crate::maelstrom::plan::Plan;
use crate::maelstrom::program::Program;
use crate::maelstrom::runtimes;

/// The number of unread outputs at which programs that run in real time block.
const UNREAD_MAX: usize = 1_000;

/// The number of nodes that the coverage run follows. It follows several, as their roles may
/// differ.
pub const COVERED_NODES: usize = 3;

/// Whether a program runs under the supervisor, in virtual time, or without it in real time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    Deterministic,
    RealTime,
}

/// The process of a node, under the supervisor or in real time.
enum Running {
    Supervised(Box<LocalProcess>),
    Real(Box<RealProcess>),
}

/// The process and the disk of one node.
#[derive(Default)]
struct Slot {
    /// The node's process; `None` while the node is down.
    running: Option<Running>,
    /// How often the node has crashed.
    incarnation: u64,
    /// The node's disk, from its first start on, if the test has power losses.
    disk: Option<Disk>,
}

/// What a process has written in real time.
pub struct Written {
    pub node: usize,
    pub output: Output,
    /// How often the node had crashed when the writing process started.
    incarnation: u64,
}

/// The processes and the folders of one run's nodes.
///
/// The fields are dropped in this order: no writer stays blocked, and no folder is still in use.
pub struct Host<'a> {
    /// The channel that delivers the output of processes in real time.
    written: Receiver<Written>,
    /// The process and the disk of each node.
    slots: Vec<Slot>,
    /// The temporary folder that contains the folder of each node.
    folders: scratch::Folder,
    /// What the nodes have done outside `folders`.
    outside: OutsideFiles,
    /// The sending end of `written`, of which each process in real time gets a clone.
    writer: SyncSender<Written>,
    test: &'a Test,
    program: &'a Program,
    /// The supervisor's thread; `None` in real time.
    pub tracer: Option<&'a Tracer>,
    /// The instructions that the nodes have executed; `None` except in the coverage run.
    coverage: Option<Coverage>,
    /// Whether the nodes get disks that can lose power.
    has_disks: bool,
    /// The start of the run, from which real time counts.
    began: Instant,
}

impl<'a> Host<'a> {
    pub fn new(
        test: &'a Test,
        program: &'a Program,
        tracer: Option<&'a Tracer>,
        nodes: usize,
    ) -> io::Result<Host<'a>> {
        let (writer, written) = sync_channel(UNREAD_MAX);
        let slots = (0..nodes).map(|_| Slot::default()).collect();
        let folders = scratch::folder()?;
        Ok(Host {
            written,
            slots,
            outside: OutsideFiles::new(folders.path()),
            folders,
            writer,
            test,
            program,
            tracer,
            coverage: None,
            has_disks: false,
            began: Instant::now(),
        })
    }

    pub fn is_supervised(&self) -> bool {
        self.tracer.is_some()
    }

    /// Gives the nodes disks that can lose power, and whose syncs take time. Call this before any
    /// node starts.
    pub fn prepare_disks(&mut self) {
        self.has_disks = true;
    }

    pub fn start(
        &mut self,
        node: usize,
        plan: &Plan,
        observer: Option<Rc<dyn Observer>>,
    ) -> io::Result<()> {
        let incarnation = self.slots[node].incarnation;
        let folder = self.folders.path().join(format!("n{node}"));
        std::fs::create_dir_all(&folder)?;
        let behaviours = self.test.revision.behaviours();
        let disk = &mut self.slots[node].disk;
        if self.has_disks && disk.is_none() {
            let mut new = Disk::new(&folder)?;
            if behaviours.power_loss_covers_mappings {
                new = new.with_mapped_pages();
            }
            if behaviours.has_sector_writeback {
                new = new.with_sector_writeback();
            }
            *disk = Some(new);
        }
        let outside = Some(self.outside.clone());
        let devices = Devices { disk: disk.clone(), outside, observer, ..Devices::default() };
        let cache = folder.with_extension("cache");
        let seed = digest_of(&(plan.seed, node as u64, incarnation));
        let mut launch = self.program.launch(folder, seed);
        launch.rules = behaviours.supervisor;
        launch.memory_max = self.test.limits.memory_max;
        launch.cpu_max = self.test.limits.of_step(true);
        if let Some(interleaving) = &plan.extra.interleaving
            && self.is_supervised()
        {
            launch.processors = interleaving.processors[node];
            launch.environment.extend(runtimes::isolate(&cache)?);
        }
        self.slots[node].running = Some(match self.tracer {
            Some(tracer) => Running::Supervised(Box::new(tracer.spawn_with(&launch, devices)?)),
            None => {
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

    /// Simulates a power loss at a node that is down: its disk loses some of what is not synced.
    pub fn lose_power(&mut self, node: usize, plan: &Plan, now: Time) -> io::Result<PowerLoss> {
        let Slot { disk: Some(disk), incarnation, .. } = &self.slots[node] else {
            return Ok(PowerLoss::default());
        };
        disk.set_time(now * NANOSECONDS);
        disk.lose_power(digest_of(&(plan.seed, "power", node as u64, incarnation)))
    }

    /// Makes the pages that the failed syncs of a node have lost read as on its disk, and returns
    /// their number. The node must be down.
    pub fn evict_lost_pages(&self, node: usize) -> io::Result<usize> {
        self.slots[node].disk.iter().map(Disk::evict_lost_pages).sum()
    }

    /// The ways in which the nodes have written that a power loss can't undo.
    pub fn uncovered(&self) -> BTreeSet<Uncovered> {
        let mut all = BTreeSet::new();
        let disks = self.slots.iter().flat_map(|slot| &slot.disk);
        disks.flat_map(Disk::uncovered).for_each(|way| way.add_to(&mut all));
        all
    }

    /// What the nodes have done outside their folders. Call this once, when the run has ended.
    pub fn outside(&self) -> Outside {
        Outside::of(&self.outside)
    }

    /// Notes that a node has answered `init`, so that its steps get the usual limit on CPU time.
    pub fn end_boot(&mut self, node: usize) {
        if let Some(Running::Supervised(process)) = &mut self.slots[node].running {
            process.set_cpu_max(self.test.limits.of_step(false));
        }
    }

    /// Gives a node a line of input, which under the supervisor waits for the node's next step.
    pub fn queue(&mut self, node: usize, line: &str) {
        match &mut self.slots[node].running {
            Some(Running::Supervised(process)) => process.queue(line),
            Some(Running::Real(process)) => process.send(line),
            None => {}
        }
    }

    /// Lets a supervised node run at the virtual time `nanoseconds`, and returns its output. In
    /// real time a node runs anyway, and `wait` returns its output.
    pub fn step(&mut self, node: usize, nanoseconds: u64) -> Output {
        let Some(Running::Supervised(process)) = &mut self.slots[node].running else {
            return Output::default();
        };
        if let Some(coverage) = &mut self.coverage
            && node < COVERED_NODES
        {
            process.step_with_coverage(nanoseconds, coverage)
        } else {
            process.step(nanoseconds)
        }
    }

    pub fn preempt(&mut self, node: usize, preemption: &Preemption) {
        if let Some(Running::Supervised(process)) = &mut self.slots[node].running {
            process.preempt(preemption.clone());
        }
    }

    /// Makes this run the coverage run. Call this before any node starts.
    pub fn prepare_coverage(&mut self) {
        self.coverage = Some(Coverage::default());
    }

    /// The coverage of the coverage run.
    pub fn coverage(&mut self) -> &mut Coverage {
        self.coverage.as_mut().expect("the coverage is prepared")
    }

    pub fn set_clock_offset(&mut self, node: usize, milliseconds: i64) {
        if let Some(Running::Supervised(process)) = &mut self.slots[node].running {
            process.set_clock_offset(milliseconds * 1_000_000);
        }
    }

    /// Lets time pass until `due`, or in real time until a node writes or Ctrl-C is pressed.
    /// Returns the time at which the wait has ended, and the node's output if there is any.
    pub fn wait(&mut self, due: Time) -> (Time, Option<Written>) {
        const POLLING_INTERVAL: Duration = Duration::from_millis(100);
        while !self.is_supervised()
            && !seedbed_support::interrupt::interrupted()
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
