//! Uses of the Rust interface that earlier releases allowed. Most of the test is that they compile.

use std::any::Any;
use std::borrow::Cow;
use std::cmp::Ordering;
use std::ops::Deref;
use std::panic::RefUnwindSafe;
use std::rc::Rc;
use std::sync::{Arc, LazyLock};

use seedbed::client::Connection;
use seedbed::prelude::*;
use seedbed::protocol::{Chooser, Effect, StepBuffer};
use seedbed::scenario::any;
use seedbed::world::{self, Machine, Model, Running, Sort};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Idle;

impl Protocol for Idle {
    types!(Disk = u8);

    fn boot(_: &mut Context<Self>) -> Self {
        Idle
    }

    fn step(&mut self, _: Input<Self>, _: &mut Context<Self>) {}
}

/// Runs one step of a node whose disk has the value 7, and returns the names of its marks.
fn marks_of(step: impl FnOnce(&mut Context<Idle>)) -> Vec<&'static str> {
    let mut buffer = StepBuffer::new();
    let mut chooser = Chooser::default();
    step(&mut buffer.context((NodeId(0), 1), &(), &7, &mut chooser));
    let name = |effect: &Effect<Idle>| match effect {
        Effect::Mark(mark) => Some(mark.name),
        _ => None,
    };
    buffer.effects.iter().filter_map(name).collect()
}

fn mark_all<P: Protocol>(ctx: &mut Context<P>) {
    for name in &["enters", "leaves"] {
        ctx.mark(name, 0);
    }
}

fn mark_all_in_a_recipe<P: Protocol>(service: &Connection<'_, P>) {
    for name in &["enters", "leaves"] {
        service.mark(name, 0);
    }
}

#[test]
fn a_mark_takes_a_reference_to_its_name() {
    assert_eq!(marks_of(mark_all), ["enters", "leaves"]);
    let _compiles = mark_all_in_a_recipe::<Idle>;
}

/// A user's own type that dereferences to a name.
struct Label(&'static str);

impl Deref for Label {
    type Target = &'static str;

    fn deref(&self) -> &&'static str {
        &self.0
    }
}

#[test]
fn a_mark_takes_whatever_dereferences_to_a_name() {
    static LAZY: LazyLock<String> = LazyLock::new(|| "lazy".to_owned());
    static COW: Cow<'static, str> = Cow::Borrowed("cow");
    let names = marks_of(|ctx| {
        let nested: &&&str = &&"nested";
        let mutable: &mut &str = &mut "mutable";
        let leaked: &'static mut str = "leaked".to_owned().leak();
        let counted: &Rc<&str> = &Rc::new("counted");
        let label: &Label = &Label("label");
        ctx.mark(nested, 0);
        ctx.mark(mutable, 0);
        ctx.mark(leaked, 0);
        ctx.mark(counted, 0);
        ctx.mark(label, 0);
        ctx.mark(&LAZY, 0);
        ctx.mark(&*LAZY, 0);
        ctx.mark(&COW, 0);
    });
    assert_eq!(names, ["nested", "mutable", "leaked", "counted", "label", "lazy", "lazy", "cow"]);
}

fn read_in_a_thread<P: Protocol<Config: Sync>>(ctx: &Context<P>) -> P::Disk {
    std::thread::scope(|scope| scope.spawn(|| ctx.disk().clone()).join().unwrap())
}

#[test]
fn a_context_is_sync_and_ref_unwind_safe() {
    fn has_auto_traits(_: &(impl Send + Sync + RefUnwindSafe)) {}
    marks_of(|ctx| {
        has_auto_traits(ctx);
        assert_eq!(read_in_a_thread(ctx), 7);
    });
}

#[test]
fn a_connection_is_send() {
    fn is_send<T: Send>() {}
    fn of_any_service<P: Protocol>() {
        is_send::<Connection<'_, P>>();
    }
    of_any_service::<Idle>();
}

/// A model of a user's own, with the methods that the first release required.
struct Wrapper(Arc<dyn Model>);

/// Implements methods by calling those of the wrapped model.
macro_rules! delegate {
    ($(fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty;)*) => {
        $(fn $name(&self, $($argument: $type),*) -> $result {
            self.0.$name($($argument),*)
        })*
    };
}

impl Machine for Wrapper {
    delegate! {
        fn step(me: NodeId, state: world::State, input: world::Input, ctx: &mut world::Context)
            -> world::State;
        fn next_call(caller: &world::Caller) -> Option<(NodeId, world::Op)>;
        fn watch(monitors: world::Monitors, events: &[world::Event], node: Option<Running>)
            -> (world::Monitors, Option<(usize, String)>);
        fn breaks_alone(node: Running) -> Option<usize>;
        fn breaks_together(one: Running, other: Running) -> Option<usize>;
        fn holds(property: usize, system: &world::System) -> bool;
        fn is_owed(property: usize, system: &world::System) -> bool;
        fn is_rare(timer: world::Timer) -> bool;
        fn judge(property: usize, history: &world::Record) -> seedbed::judge::Verdict;
        fn show(sort: Sort, number: u32) -> String;
        fn digest(sort: Sort, number: u32) -> u64;
        fn moved(sort: Sort, number: u32, to: &dyn Model) -> u32;
    }
}

impl Model for Wrapper {
    delegate! {
        fn compare(sort: Sort, one: u32, other: u32) -> Ordering;
        fn same_kind(sort: Sort, one: u32, other: u32) -> bool;
        fn renamed(sort: Sort, number: u32, by: &world::Renaming) -> u32;
        fn live(nodes: u8, finds_equals: bool) -> Box<dyn Machine>;
        fn without_values() -> Arc<dyn Model>;
        fn sharing(other: &dyn Model) -> Arc<dyn Model>;
        fn keeps_states() -> bool;
        fn disagreement() -> Option<String>;
        fn is_deployable() -> bool;
        fn write(sort: Sort, number: u32) -> Vec<u8>;
        fn read(sort: Sort, bytes: &[u8]) -> Option<u32>;
        fn as_any() -> &dyn Any;
    }
}

#[test]
fn a_model_need_not_describe_its_types() {
    let model = Wrapper(Arc::clone(&Scenario::<Idle>::new().instance().machine));
    assert_eq!(model.msg_types(world::Msg(0)), 0);
    assert_eq!(model.disk_types(world::Disk::EMPTY), "");
}

/// All scenarios share their untyped parts, whose types must not be taken for the protocol's.
#[test]
fn scenarios_have_the_same_type_only_if_their_protocols_do() {
    #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    struct Other;

    impl Protocol for Other {
        types!(Disk = u8);

        fn boot(_: &mut Context<Self>) -> Self {
            Other
        }

        fn step(&mut self, _: Input<Self>, _: &mut Context<Self>) {}
    }

    let idle = any(vec![Scenario::<Idle>::new(), Scenario::<Idle>::new().crashes(1)]);
    let other = any(vec![Scenario::<Other>::new()]);
    assert!(idle[0].has_type_of(&idle[1]));
    assert!(!idle[0].has_type_of(&other[0]));
}

/// The paths that the items of `seedbed::run` had in `seedbed::report`.
#[allow(unused_imports, reason = "the test is that the paths exist")]
mod earlier_paths {
    use seedbed::report::case::{Description, Runner, Shrinking, Unsupported};
    use seedbed::report::{
        Agreement, CheckReport, FailedSeed, Log, SimulateReport, check_agrees, counted,
        simulate_agrees,
    };
}

#[test]
fn the_engines_follow_the_changed_params_of_an_instance() {
    use crate::toys::{idle, ignore, quiet, toys};
    use seedbed::{check, simulate, world};

    let declared = toys(quiet(2).crashes(2), idle, ignore).instance();
    let mut changed = world::Instance::clone(&toys(quiet(2), idle, ignore).instance());
    changed.params.faults.crashes = 2;
    let [declared, changed] = [declared, Arc::new(changed)].map(|instance| {
        let states = check::check(&instance, check::CheckOptions::full()).states;
        let digests = Vec::from_iter((0..10).map(|seed| simulate::run(&instance, seed).digest));
        (states, digests, crate::toys::started(&instance).enabled())
    });
    assert!(declared.0 > 1);
    assert_eq!(declared, changed);
}
