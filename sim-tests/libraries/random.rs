//! Random protocols have the same verdicts through the adapter as without it.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::check::{CheckOptions, Verdict};
use seedbed::library::{self, Adapter, Library};
use seedbed::prelude::*;
use seedbed::run::CheckReport;
use seedbed::scenario::AnyScenario;
use seedbed::world::Links;

use super::toys::{assumption, budget, checked_with, with_identity};

const NODES: u8 = 2;
const PHASES: u8 = 3;
const SECRETS: u8 = 2;
const MESSAGES: u8 = 2;
const TIMERS: u8 = 2;
const INPUTS: u8 = MESSAGES + TIMERS + 1;

/// The node that gets the calls. The other one begins with a timer.
const CALLED: NodeId = NodeId(0);

/// A node's reaction to an input in a state. Its effects happen in this order.
#[derive(Clone, Debug, Default)]
struct Reaction {
    /// Whether a choice may skip the whole reaction.
    is_optional: bool,
    phase: Option<u8>,
    secret: Option<u8>,
    sends: Option<(NodeId, u8)>,
    saves: Option<u8>,
    syncs: bool,
    disarms: Option<u8>,
    arms: Option<u8>,
    answers: bool,
}

/// A protocol.
#[derive(Clone, Debug)]
struct Table {
    /// By node, phase, secret and input.
    reactions: Vec<Reaction>,
    /// How often a node reacts between two crashes, if that is bounded.
    reactions_max: Option<u8>,
    boot_chooses_secret: bool,
    view_hides_secret: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Automaton {
    phase: u8,
    secret: u8,
    reactions_left: Option<u8>,
    calls: Vec<CallId>,
}

/// The types that the plain protocol and the adapter share.
trait Tabular: Protocol<Config = Table, Msg = u8, Timer = u8, Disk = u8, Op = (), Ret = ()> {
    fn phase(&self) -> u8;
}

impl Automaton {
    fn new<P: Tabular>(ctx: &mut Context<P>) -> Automaton {
        if ctx.me != CALLED {
            ctx.arm(0, 1);
        }
        let secret = if ctx.config.boot_chooses_secret { ctx.choose(2) as u8 } else { 0 };
        let reactions_left = ctx.config.reactions_max;
        Automaton { phase: *ctx.disk(), secret, reactions_left, calls: Vec::new() }
    }

    fn react<P: Tabular>(&mut self, input: Input<P>, ctx: &mut Context<P>) {
        let column = match input {
            Recv(_, msg) => msg,
            Fired(timer) => MESSAGES + timer,
            Call(call, ()) => {
                self.calls.push(call);
                MESSAGES + TIMERS
            }
            Cancel(_) => return,
        };
        let row = (ctx.me.0 * PHASES + self.phase) * SECRETS + self.secret;
        let reaction = &ctx.config.reactions[usize::from(row * INPUTS + column)];
        if self.reactions_left == Some(0) || reaction.is_optional && ctx.choose(2) == 1 {
            return;
        }
        self.reactions_left = self.reactions_left.map(|left| left - 1);
        self.phase = reaction.phase.unwrap_or(self.phase);
        self.secret = reaction.secret.unwrap_or(self.secret);
        reaction.sends.into_iter().for_each(|(to, msg)| ctx.send(to, msg));
        reaction.saves.into_iter().for_each(|add| ctx.save((ctx.disk() + add) % PHASES));
        if reaction.syncs {
            ctx.sync();
        }
        reaction.disarms.into_iter().for_each(|timer| ctx.disarm(timer));
        reaction.arms.into_iter().for_each(|timer| ctx.arm(timer, 1));
        if reaction.answers && !self.calls.is_empty() {
            ctx.reply(self.calls.remove(0), ());
        }
    }
}

impl Protocol for Automaton {
    types!(Config = Table, Msg = u8, Timer = u8, Disk = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        Automaton::new(ctx)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        self.react(input, ctx);
    }
}

impl Tabular for Automaton {
    fn phase(&self) -> u8 {
        self.phase
    }
}

/// An `Automaton` as a library.
struct Wrapped {
    automaton: Automaton,
    hides_secret: bool,
}

impl Library for Wrapped {
    types!(Config = Table, Msg = u8, Timer = u8, Disk = u8);
    type View = Automaton;

    fn boot(ctx: &mut library::Context<Self>) -> Self {
        Wrapped { automaton: Automaton::new(ctx), hides_secret: ctx.config.view_hides_secret }
    }

    fn step(&mut self, input: library::Input<Self>, ctx: &mut library::Context<Self>) {
        self.automaton.react(input, ctx);
    }

    fn view(&self) -> Automaton {
        let secret = if self.hides_secret { 0 } else { self.automaton.secret };
        Automaton { secret, ..self.automaton.clone() }
    }
}

impl Tabular for Adapter<Wrapped> {
    fn phase(&self) -> u8 {
        self.view().phase
    }
}

struct Dice(ChaCha8Rng);

impl Dice {
    fn below(&mut self, bound: u8) -> u8 {
        (self.0.next_u32() % u32::from(bound)) as u8
    }

    fn one_in(&mut self, cases: u8) -> bool {
        self.below(cases) == 0
    }

    fn reaction(&mut self) -> Reaction {
        Reaction {
            is_optional: self.one_in(6),
            phase: (!self.one_in(4)).then(|| self.below(PHASES)),
            secret: self.one_in(2).then(|| self.below(SECRETS)),
            sends: self.one_in(2).then(|| (NodeId(self.below(NODES)), self.below(MESSAGES))),
            saves: self.one_in(3).then(|| 1 + self.below(PHASES - 1)),
            syncs: self.one_in(4),
            disarms: self.one_in(8).then(|| self.below(TIMERS)),
            arms: self.one_in(4).then(|| self.below(TIMERS)),
            answers: self.one_in(2),
        }
    }

    fn params(&mut self) -> Params {
        let params = Params::default().nodes(NODES.into()).clients(1).calls(1);
        match self.below(12) {
            0 => params.crashes(1),
            1 => params.crashes(1).power_losses(1),
            2 => params.crashes(1).torn(1),
            3 => params.crashes(1).torn(1).power_losses(1),
            4 => params.losses(1),
            5 => params.duplicates(1),
            6 => params.links(Links::Fifo).calls(2),
            _ => params,
        }
    }
}

/// A random protocol in a random world, in which one pair of phases is forbidden.
struct Case {
    table: Table,
    params: Params,
    /// The only node that may crash.
    faulty: NodeId,
    forbidden: [u8; NODES as usize],
}

impl Case {
    fn new(seed: u64, reactions_max: Option<u8>) -> Case {
        let mut dice = Dice(ChaCha8Rng::seed_from_u64(seed));
        let reactions = (0..NODES * PHASES * SECRETS * INPUTS).map(|_| dice.reaction()).collect();
        let boot_chooses_secret = dice.one_in(6);
        Case {
            table: Table {
                reactions,
                reactions_max,
                boot_chooses_secret,
                view_hides_secret: false,
            },
            params: dice.params(),
            faulty: NodeId(dice.below(NODES)),
            forbidden: [1 + dice.below(PHASES - 1), dice.below(PHASES)],
        }
    }

    fn scenario<P: Tabular + Clone + Eq + Send + Sync>(&self) -> AnyScenario {
        let forbidden = self.forbidden;
        let crashes = self.params.faults.crashes > 0;
        Scenario::<P>::with_config(self.table.clone())
            .named("automata")
            .params(self.params.clone())
            .schedule(|it| if crashes { it.faulty_nodes([self.faulty]) } else { it })
            .may_block()
            .workload(|_| (CALLED, ()))
            .always("the phases are allowed", move |system| {
                !system.nodes().map(|node| node.state().phase()).eq(forbidden)
            })
            .into()
    }

    /// A search of the plain protocol without reductions.
    fn plain(&self, states_max: Option<usize>) -> CheckReport {
        let options = CheckOptions { states_max, ..CheckOptions::full() };
        checked_with(&self.scenario::<Automaton>(), options)
    }

    fn adapted(&self, identity: &str) -> CheckReport {
        let scenario = with_identity(self.scenario::<Adapter<Wrapped>>(), identity);
        checked_with(&scenario, budget(10_000_000))
    }
}

/// A scenario of a protocol that is no library.
pub fn plain_protocol() -> AnyScenario {
    Case::new(0, Some(2)).scenario::<Automaton>()
}

/// The verdict, and the length of the counterexample.
fn result(report: &CheckReport) -> (&'static str, usize) {
    (report.verdict.word(), report.trace.len())
}

#[test]
fn protocols_have_the_same_verdict_and_shortest_counterexample() {
    assert_same_results(80);
}

#[test]
#[ignore = "full size"]
fn full_size_a_thousand_protocols_have_the_same_verdict_and_shortest_counterexample() {
    assert_same_results(1_000);
}

fn assert_same_results(cases: u32) {
    let (mut holds, mut violated) = (0, 0);
    for seed in 0..cases {
        let case = Case::new(seed.into(), Some(2));
        let plain = case.plain(None);
        for identity in ["inputs", "complete-view"] {
            let adapted = case.adapted(identity);
            assert_eq!(result(&adapted), result(&plain), "seed {seed}:\n{adapted}\n{plain}");
            let is_assumed = identity == "complete-view" && plain.verdict == Verdict::Holds;
            assert_eq!(assumption(&adapted).is_some(), is_assumed, "seed {seed}: {adapted}");
        }
        holds += u32::from(plain.verdict == Verdict::Holds);
        violated += u32::from(plain.verdict.violation().is_some());
    }
    println!("{holds} hold, and {violated} are violated");
    assert!(holds > cases / 5 && violated > cases / 5 && holds + violated == cases);
}

#[test]
#[ignore = "slow"]
fn a_complete_view_decides_protocols_whose_runs_never_end() {
    let (mut holds, mut violated) = (0, 0);
    for seed in 0..100 {
        let case = Case::new(seed, None);
        let plain = case.plain(Some(1_000));
        if matches!(plain.verdict, Verdict::Incomplete { .. }) {
            continue;
        }
        let merged = case.adapted("complete-view");
        assert_eq!(merged.verdict.word(), plain.verdict.word(), "seed {seed}:\n{merged}\n{plain}");
        holds += u32::from(plain.verdict == Verdict::Holds);
        violated += u32::from(plain.verdict.violation().is_some());
    }
    println!("{holds} hold, and {violated} are violated");
    assert!(holds > 20 && violated > 20);
}

#[test]
#[ignore = "slow"]
fn a_view_that_hides_state_never_gives_an_unqualified_pass() {
    assert_no_unqualified_pass(100);
}

#[test]
#[ignore = "full size"]
fn full_size_more_views_that_hide_state_give_no_unqualified_pass() {
    assert_no_unqualified_pass(300);
}

fn assert_no_unqualified_pass(cases: u64) {
    let (mut violated, mut refuted) = (0, 0);
    let (mut missed_by_audit, mut missed_by_refinement) = (Vec::new(), Vec::new());
    for seed in 0..cases {
        let mut case = Case::new(seed, Some(2));
        case.table.view_hides_secret = true;
        let is_violated = case.plain(None).verdict.violation().is_some();
        let [complete, refined] = ["complete-view", "refined-view"].map(|it| case.adapted(it));
        assert_ne!(refined.verdict, Verdict::Holds, "seed {seed}");
        if complete.verdict == Verdict::Holds {
            assert!(assumption(&complete).is_some(), "seed {seed}: {complete}");
        }
        if !is_violated {
            for report in [&complete, &refined] {
                assert_eq!(report.verdict.violation(), None, "seed {seed}: {report}");
            }
            continue;
        }
        violated += 1;
        match complete.verdict {
            Verdict::Holds => missed_by_audit.push(seed),
            Verdict::Incomplete { .. } => refuted += 1,
            _ => {}
        }
        if refined.verdict.violation().is_none() {
            missed_by_refinement.push(seed);
        }
    }
    println!("of {violated} violations, the view hides {refuted} and is refuted");
    assert!(violated > cases / 6 && refuted > cases / 60);
    // An audit is only a test, but in worlds this small it misses nothing.
    assert_eq!((missed_by_audit, missed_by_refinement), (vec![], vec![]));
}
