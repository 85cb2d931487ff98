//! Clients that retry without a bound: their identifiers, and the searches that end all the same.

use seedbed::check::CheckOptions;
use seedbed::protocol::Checkable;
use seedbed::run::CheckReport;
use seedbed::scenario::{AnyScenario, Clocks};

use super::*;

/// A recipe that asks for `numbers` numbers, and retries each after a time-out, with a pause if
/// `pauses` is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Retries {
    numbers: u16,
    pauses: bool,
}

impl Recipe for Retries {
    type Service = Echo;
    type Op = ();
    type Ret = Result<(), Unanswered>;

    async fn run(&mut self, (): (), echo: &Connection<'_, Echo>) -> Self::Ret {
        let Retries { numbers, pauses } = *self;
        let turn = async |value| match echo.ask_within(5, value, |answer| answer).await {
            Ok(answer) => {
                check(echo, answer, value);
                Ok(if value == numbers { Break(()) } else { Continue(value + 1) })
            }
            Err(Unanswered::TimedOut) if pauses => echo.sleep(5).await.map(|()| Continue(value)),
            Err(Unanswered::TimedOut) => Ok(Continue(value)),
            Err(other) => Err(other),
        };
        echo.repeat(1, turn).await
    }
}

pub(crate) fn retrying(numbers: u16, pauses: bool) -> Scenario<client::Node<Echo>> {
    let recipe = Retries { numbers, pauses };
    asking(Asks::Rows, false).nodes(2).with(|config| *config = client::Config::new(recipe, false))
}

/// Some of these seeds have links so slow that thousands of requests time out.
#[test]
#[ignore = "slow"]
fn no_identifier_comes_again_after_many_retries() {
    retrying(100, false).simulate(0..60).assert_holds();
    retrying(100, false).with(|config| config.distinct = true).simulate(0..60).assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_client_that_retries_for_ever_can_be_checked() {
    retrying(2, false).check().assert_holds();
    holds_on_each_kind_of_link(1);
}

#[test]
#[ignore = "nightly"]
fn nightly_a_client_that_retries_two_requests_can_be_checked() {
    holds_on_each_kind_of_link(2);
}

fn holds_on_each_kind_of_link(numbers: u16) {
    for pauses in [false, true] {
        let scenario = retrying(numbers, pauses);
        scenario.check().assert_holds();
        scenario.clone().losses(1).check().assert_holds();
        scenario.clone().fifo().check().assert_holds();
        let is_answered = |system: &System<'_, _>| system.last(0).is_some();
        // In a fair run, every attempt may time out, so only safety is proved.
        let report = scenario.in_the_end("it is answered", is_answered).check();
        let seedbed::testing::Verdict::Incomplete(why) = &report.verdict else {
            panic!("{report}")
        };
        assert!(why.starts_with("safety holds in every state"), "{why}");
        assert!(why.ends_with("bound its attempts"), "{why}");
    }
}

#[test]
fn a_violation_that_needs_many_retries_is_a_real_run() {
    let impatient = retrying(1, false).monitor("few time-outs", 0, |times, event| {
        *times += u8::from(matches!(event, Event::Marked(_, Mark { name: "times out", .. })));
        if *times > 14 { Err("there are 15".to_owned()) } else { Ok(()) }
    });
    let report = impatient.check();
    report.assert_violated("few time-outs");
    assert_eq!(report.steps.len(), 16);
}

/// The time-outs may go on for ever, but no state of a real run comes again.
#[test]
fn reused_identifiers_prove_no_liveness_that_a_real_client_lacks() {
    let report = checked(retrying(1, false).calls_return());
    assert!(report.to_string().contains("\"every call returns\" may be violated"), "{report}");
    assert_eq!(report.verdict.word(), "incomplete");
}

fn checked<P: Checkable>(scenario: Scenario<P>) -> CheckReport {
    let scenario = AnyScenario::from(scenario);
    let options = CheckOptions { states_max: Some(30_000), ..CheckOptions::default() };
    let report = scenario.check(&scenario.small, options).expect("it can be checked");
    if let Some(file) = report.file() {
        assert_eq!(scenario.replay(&file).expect("it can be replayed").violation, file.violation);
    }
    report
}

/// How a service treats the requests of a client that retries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Treats {
    /// The service counts each request, and answers it.
    Counts,
    /// The service answers only its first request, again and again.
    AnswersFirst,
    /// The service answers nothing.
    Ignores,
    /// After a slow start, the service counts a request unless that is the last one again.
    Recognizes,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Quirky {
    count: u8,
    starting: u8,
    kept: Option<CallId>,
}

impl Protocol for Quirky {
    types!(Config = Treats);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if *ctx.config != Treats::Recognizes {
            return Quirky::default();
        }
        ctx.arm((), 1);
        Quirky { starting: 15, ..Quirky::default() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match (*ctx.config, input) {
            (Treats::Counts, Call(id, ())) => {
                self.count = 30.min(self.count + 1);
                ctx.reply(id, ());
            }
            (Treats::AnswersFirst, Call(id, ())) => ctx.reply(*self.kept.get_or_insert(id), ()),
            (Treats::Recognizes, Fired(())) if self.starting > 0 => {
                self.starting -= 1;
                ctx.arm((), 1);
            }
            (Treats::Recognizes, Call(id, ())) if self.starting == 0 => {
                self.count = 2.min(self.count + u8::from(self.kept.replace(id) != Some(id)));
                ctx.reply(id, ());
            }
            _ => {}
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Insists;

impl Recipe for Insists {
    type Service = Quirky;
    type Op = ();
    type Ret = Result<(), Unanswered>;

    async fn run(&mut self, (): (), service: &Connection<'_, Quirky>) -> Self::Ret {
        let turn = async |()| match service.ask_within(5, (), |()| ()).await {
            Err(Unanswered::TimedOut) => Ok(Continue(())),
            result => result.map(Break),
        };
        service.repeat((), turn).await
    }
}

fn insisting(treats: Treats, count_max: u8) -> Scenario<client::Node<Quirky>> {
    client::scenario(Insists, treats)
        .nodes(2)
        .clients(1)
        .workload(|client| (client.node(), AnyValue::new(())))
        .always("few", move |system| client::servers(system).all(|it| it.count <= count_max))
}

#[test]
#[ignore = "slow"]
fn a_retry_takes_no_response_to_a_request_that_it_has_given_up() {
    let (first, ignores) = (insisting(Treats::AnswersFirst, 0), insisting(Treats::Ignores, 0));
    for scenario in [first.clone().fifo(), ignores.clone().fifo(), ignores] {
        let report = checked(scenario);
        let violated = report.verdict.violation().map(|violation| &*violation.property);
        assert_eq!(violated, Some("every call returns"), "{report}");
    }
    // On unordered links a retry may arrive first, and the service then stores its identifier.
    assert_keeps_identifiers(&checked(first));
    // Each response takes longer than the client waits.
    let slow = checked(insisting(Treats::Counts, 30).clocks(Clocks::Perfect).delay(3..=3));
    assert!(slow.verdict.violation().is_some(), "{slow}");
    let quick = checked(insisting(Treats::Counts, 30).clocks(Clocks::Perfect).delay(1..=3));
    assert_eq!(quick.verdict.word(), "holds", "{quick}");
}

#[test]
#[ignore = "slow"]
fn a_counterexample_with_reused_identifiers_is_shown_with_exact_ones() {
    assert_eq!(checked(insisting(Treats::Counts, 30)).verdict.word(), "holds");
    let report = checked(insisting(Treats::Counts, 20));
    assert_eq!(
        report.trace.last().expect("it is violated"),
        "n0 gets Request(n1#0.20: ()) from n1"
    );
}

#[test]
fn reused_identifiers_prove_nothing_about_a_service_that_keeps_them() {
    let report = checked(insisting(Treats::Recognizes, 1));
    assert_eq!(report.verdict.violation().map(|violation| &*violation.property), Some("few"));
    assert_keeps_identifiers(&checked(insisting(Treats::Recognizes, 2)));
}

#[test]
fn copies_are_counted_if_a_condition_depends_on_the_losses() {
    let lossy = insisting(Treats::Ignores, 0).may_block().losses(1);
    for (reads_losses, scenario) in [
        (false, lossy.clone()),
        (true, lossy.always("no loss before the call", |it| it.left.losses == 1 || it.is_called())),
    ] {
        let report = checked(scenario);
        assert_eq!(report.verdict.word(), "holds", "{report}");
        assert_eq!(report.liveness.is_some(), reads_losses, "{report}");
    }
}

#[track_caller]
fn assert_keeps_identifiers(report: &CheckReport) {
    assert!(report.to_string().contains("stores or compares request identifiers"), "{report}");
    assert_eq!(report.verdict.word(), "incomplete");
}

#[test]
fn a_call_that_runs_out_of_identifiers_is_undecided() {
    let many_in = |call: u16| {
        let scenario = asking(Asks::CountFrom(call, 2_100), true).calls(u32::from(call) + 1);
        scenario.with(|config| config.distinct = true).simulate(0..1)
    };
    many_in(95).assert_holds();
    let late = many_in(96);
    let seedbed::testing::Verdict::Incomplete(reason) = &late.verdict else { panic!("{late}") };
    assert!(reason.contains("a limit of seedbed is reached: the call p0#96 can make"), "{reason}");
}
