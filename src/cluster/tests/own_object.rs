//! One object is the oracle of a design and of a real service, as
//! `docs/unchanged-code/replicated-store.md` shows.
#![cfg(target_os = "linux")]

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use seedbed::judge::object::register::{self, Register};
use seedbed::judge::object::{CasRegister, Object, cas_register};
use seedbed::prelude::*;
use seedbed_cluster::objects::{Choices, Own};
use seedbed_cluster::{Cluster, Fault, Node};
use serde::{Deserialize, Serialize};

use crate::service::{PORT, ask, ask_at, serve, short};

/// A hall with so many seats, in which a customer may get any free one.
#[derive(Clone, Debug)]
struct Hall(u64);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Request {
    /// Returns the seat of this new customer, unless the hall is full.
    Book { customer: u64 },
    /// Returns the customer with this seat.
    Holder { seat: u64 },
}

/// The customer of each booked seat.
type Seats = BTreeMap<u64, u64>;

impl Hall {
    fn free_seats(&self, seats: &Seats) -> Vec<u64> {
        (0..self.0).filter(|seat| !seats.contains_key(seat)).collect()
    }
}

impl Object for Hall {
    type State = Seats;
    type Op = Request;
    type Ret = Option<u64>;
    type Held = ();

    fn init(&self) -> Seats {
        Seats::new()
    }

    fn apply(&self, seats: &mut Seats, request: &Request) -> Option<u64> {
        match *request {
            Request::Book { customer } => {
                let seat = *self.free_seats(seats).first()?;
                seats.insert(seat, customer);
                Some(seat)
            }
            Request::Holder { seat } => seats.get(&seat).copied(),
        }
    }

    fn reads(&self, request: &Request) -> bool {
        matches!(request, Request::Holder { .. })
    }

    fn next_states(
        &self,
        seats: &Seats,
        op: &Request,
        ret: Option<&Self::Ret>,
    ) -> Option<Vec<Seats>> {
        let Request::Book { customer } = *op else { return None };
        let free = self.free_seats(seats);
        let outcomes =
            if free.is_empty() { vec![None] } else { free.into_iter().map(Some).collect() };
        let fitting = outcomes.into_iter().filter(|seat| ret.is_none_or(|ret| ret == seat));
        let after = |seat: Option<u64>| seats.clone().into_iter().chain(seat.zip(Some(customer)));
        Some(fitting.map(|seat| after(seat).collect()).collect())
    }
}

/// The same hall, which insists on the lowest free seat.
#[derive(Clone, Debug)]
struct StrictHall(Hall);

impl Object for StrictHall {
    type State = Seats;
    type Op = Request;
    type Ret = Option<u64>;
    type Held = ();

    fn init(&self) -> Seats {
        self.0.init()
    }

    fn apply(&self, seats: &mut Seats, request: &Request) -> Option<u64> {
        self.0.apply(seats, request)
    }

    fn reads(&self, request: &Request) -> bool {
        self.0.reads(request)
    }
}

/// Serves a request as the design and the service do, which book the highest free seat.
fn answer(hall: &Hall, seats: &mut Seats, request: &Request) -> Option<u64> {
    let Request::Book { customer } = *request else { return hall.apply(seats, request) };
    let seat = *hall.free_seats(seats).last()?;
    seats.insert(seat, customer);
    Some(seat)
}

/// The design of a box office with two seats, which keeps them on its disk if it `SAVES`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct BoxOffice<const SAVES: bool>(Seats);

impl<const SAVES: bool> Protocol for BoxOffice<SAVES> {
    types!(Op = Request, Ret = Option<u64>, Disk = Seats);

    fn boot(ctx: &mut Context<Self>) -> Self {
        BoxOffice(ctx.disk().clone())
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Call(call, request) = input {
            let response = answer(&Hall(2), &mut self.0, &request);
            if SAVES {
                ctx.save(self.0.clone());
            }
            ctx.reply(call, response);
        }
    }
}

fn design<const SAVES: bool>() -> Scenario<BoxOffice<SAVES>> {
    Scenario::new().nodes(1).clients(2).calls(2).crashes(1).workload(|client| {
        let request = match client.number {
            0 => Request::Book { customer: client.process.0.into() },
            _ => Request::Holder { seat: 1 },
        };
        (NodeId(0), request)
    })
}

#[test]
fn the_object_checks_the_design() {
    design::<true>().linearizable(Hall(2)).check().assert_holds();
    design::<false>().linearizable(Hall(2)).check().assert_violated("linearizable");
    design::<true>().linearizable(StrictHall(Hall(2))).check().assert_violated("linearizable");
}

const SEATS: u64 = 6;

/// The service, which logs each booking. It syncs that log if it `syncs`.
async fn box_office(node: Node, syncs: bool) {
    let mut seats = Seats::new();
    let logged = fs::read_to_string("log").unwrap_or_default();
    let records = logged.split_inclusive('\n').map_while(|line| serde_json::from_str(line).ok());
    let mut log = File::create("new").unwrap();
    for request in records {
        answer(&Hall(SEATS), &mut seats, &request);
        writeln!(log, "{}", serde_json::json!(request)).unwrap();
    }
    log.sync_all().unwrap();
    fs::rename("new", "log").unwrap();
    File::open(".").unwrap().sync_all().unwrap();
    let state = Arc::new(Mutex::new((seats, log)));
    serve(node, move |line| {
        let (seats, log) = &mut *state.lock().unwrap();
        let request = serde_json::from_str(line).unwrap();
        if matches!(request, Request::Book { .. }) {
            log.write_all(format!("{line}\n").as_bytes()).unwrap();
            if syncs {
                log.sync_all().unwrap();
            }
        }
        serde_json::to_string(&answer(&Hall(SEATS), seats, &request)).unwrap()
    })
    .await
}

fn draw_request(choices: &mut Choices) -> Request {
    match choices.below(3) {
        0 => Request::Book { customer: choices.number() },
        _ => Request::Holder { seat: choices.below(SEATS) },
    }
}

fn service<O: Object<Op = Request, Ret = Option<u64>>>(object: O, syncs: bool) -> Cluster<Own<O>> {
    short()
        .preemptions(false)
        .servers(["s1"], PORT, async move |node| box_office(node, syncs).await)
        .history_of(object, draw_request)
        .clients(2, async |mut client| {
            while let Some((request, reply)) = client.next().await {
                if let Some(line) = ask(&serde_json::to_string(&request).unwrap()).await {
                    reply.returns(serde_json::from_str(&line).unwrap());
                }
            }
        })
}

#[test]
#[ignore = "slow"]
fn the_object_checks_the_service() {
    let check = |syncs| service(Hall(SEATS), syncs).faults([Fault::PowerLoss]).simulate(0..8);
    check(true).assert_holds();
    check(false).assert_violated("linearizable");
    let sequential = service(Hall(SEATS), true).model("sequential").faults([Fault::PowerLoss]);
    sequential.simulate(0..4).assert_holds();
}

#[test]
#[should_panic = "Book {\"customer\":"]
fn a_deterministic_object_allows_one_response_and_the_listing_shows_the_call() {
    service(StrictHall(Hall(SEATS)), true).simulate(0..1).assert_holds();
}

#[test]
fn a_model_of_reads_and_writes_is_vacuous_for_such_an_object() {
    let report = service(Hall(SEATS), true).model("causal").simulate(0..1);
    assert_eq!(report.verdict(), seedbed_cluster::Verdict::Vacuous);
}

#[test]
#[should_panic = "there is no model `linearisable`; did you mean `linearizable`?"]
fn an_unknown_model_is_refused() {
    service(Hall(SEATS), true).model("linearisable").simulate(0..1).assert_holds();
}

#[test]
#[should_panic = "there is nothing to choose from (with seed 3)"]
fn a_panic_of_the_generator_names_its_seed() {
    short()
        .servers(["s1"], PORT, async |node| box_office(node, true).await)
        .history_of(Hall(SEATS), |choices| Request::Holder { seat: choices.below(0) })
        .clients(1, async |mut client| while client.next().await.is_some() {})
        .simulate(3..4)
        .assert_holds();
}

/// How a register is broken after a restart.
#[derive(Clone, Copy, PartialEq)]
enum Damage {
    Nothing,
    /// It refuses each update.
    ReadOnly,
    /// It refuses one of its two kinds of update.
    RefusesCas,
    /// It acknowledges writes, and drops them.
    DropsWrites,
    /// It acknowledges a successful compare-and-set, and drops it.
    DropsCas,
}

fn draw_register_call(choices: &mut Choices) -> cas_register::Op<u64> {
    match choices.below(3) {
        0 => cas_register::Op::Write(choices.number()),
        1 => cas_register::Op::cas(0, choices.number()),
        _ => cas_register::Op::Read,
    }
}

/// The client ignores the response to the compare-and-set from 1 to this value.
const UNANSWERED: u64 = 9_999;

/// A durable register, which a script restarts once after the load.
fn restarted_register(
    damage: Damage,
    draw: fn(&mut Choices) -> cas_register::Op<u64>,
) -> Cluster<Own<CasRegister<u64>>> {
    let main = async move |node| {
        let damage = if crate::service::count(true) == "1" { Damage::Nothing } else { damage };
        serve(node, move |line| {
            let op = serde_json::from_str(line).unwrap();
            match (damage, &op) {
                (_, cas_register::Op::Read) => {}
                (Damage::ReadOnly, _) | (Damage::RefusesCas, cas_register::Op::Cas { .. }) => {
                    return "refused".to_owned();
                }
                _ => {}
            }
            let mut value = fs::read_to_string("value").map_or(0, |text| text.parse().unwrap());
            let response = CasRegister { initial: 0 }.apply(&mut value, &op);
            let is_cas = matches!(op, cas_register::Op::Cas { .. });
            if damage != Damage::DropsWrites && !(damage == Damage::DropsCas && is_cas) {
                fs::write("value", value.to_string()).unwrap();
            }
            serde_json::to_string(&response).unwrap()
        })
        .await
    };
    let cluster = Cluster::new().duration(Duration::from_secs(1)).rate(20.0).preemptions(false);
    let cluster = cluster.servers(["s1"], PORT, main).history_of(CasRegister { initial: 0 }, draw);
    let cluster = cluster.clients(1, async |mut client| {
        while let Some((op, reply)) = client.next().await {
            match ask(&serde_json::to_string(&op).unwrap())
                .await
                .map(|it| serde_json::from_str(&it))
            {
                _ if op == cas_register::Op::cas(1, UNANSWERED) => reply.unknown("it is ignored"),
                Some(Ok(response)) => reply.returns(response),
                Some(Err(_)) => reply.fail("refused"),
                None => reply.unknown("no response"),
            }
        }
    });
    cluster.blocking_script(|script| {
        std::thread::sleep(Duration::from_millis(1500));
        script.crash("s1");
        script.start("s1");
    })
}

#[test]
#[ignore = "slow"]
fn each_kind_of_update_must_succeed_and_be_read_after_the_last_fault() {
    let simulate = |damage| restarted_register(damage, draw_register_call).simulate(0..1);
    simulate(Damage::Nothing).assert_holds();
    simulate(Damage::DropsWrites).assert_violated("linearizable");
    for damage in [Damage::ReadOnly, Damage::RefusesCas] {
        simulate(damage).assert_violated("the cluster serves calls when it has no fault");
    }
}

#[test]
#[ignore = "slow"]
fn a_final_update_is_one_that_takes_effect_after_the_load() {
    // The load leaves the value of an update with an unknown outcome. Few later calls expect it.
    let draw = |choices: &mut Choices| match choices.number() {
        1 => cas_register::Op::cas(0, 1),
        5 => cas_register::Op::cas(1, UNANSWERED),
        _ if choices.below(2) == 0 => cas_register::Op::Read,
        number if number > 100 => cas_register::Op::cas(UNANSWERED, number),
        number if number > 50 => cas_register::Op::cas(1, number),
        number => cas_register::Op::cas(0, number),
    };
    restarted_register(Damage::Nothing, draw).simulate(0..1).assert_holds();
    restarted_register(Damage::DropsCas, draw).simulate(0..1).assert_violated("linearizable");
}

#[test]
fn a_run_is_vacuous_if_no_response_depends_on_an_update() {
    let only_writes = |choices: &mut Choices| cas_register::Op::Write(choices.number());
    for draw in [only_writes, |_: &mut Choices| cas_register::Op::Read] {
        let report = restarted_register(Damage::Nothing, draw).simulate(0..1);
        assert_eq!(report.verdict(), seedbed_cluster::Verdict::Vacuous);
    }
}

#[test]
fn a_run_is_vacuous_if_its_client_never_asks_the_server() {
    let cluster = short().preemptions(false).history_of(Hall(SEATS), draw_request);
    let cluster = cluster.servers(["s1"], PORT, async |node| box_office(node, true).await);
    let cluster = cluster.clients(1, async |mut client| {
        let mut seats = Seats::new();
        while let Some((request, reply)) = client.next().await {
            reply.returns(answer(&Hall(SEATS), &mut seats, &request));
        }
    });
    assert_eq!(cluster.simulate(0..1).verdict(), seedbed_cluster::Verdict::Vacuous);
}

/// A register on `s1`, which `c1` uses. `c2` can only read, at `replica`. `s2` never gets a value.
fn register_with_reader(replica: &'static str) -> Cluster<Own<Register<u64>>> {
    let main = async |node| {
        let value = Arc::new(Mutex::new(0));
        serve(node, move |line| {
            let op = serde_json::from_str(line).unwrap();
            let response = Register { initial: 0 }.apply(&mut *value.lock().unwrap(), &op);
            serde_json::to_string(&response).unwrap()
        })
        .await
    };
    let draw = |choices: &mut Choices| match choices.below(2) {
        0 => register::Op::Write(choices.number()),
        _ => register::Op::Read,
    };
    let cluster = short().preemptions(false).servers(["s1", "s2"], PORT, main);
    cluster.history_of(Register { initial: 0 }, draw).clients(2, async move |mut client| {
        let is_reader = client.name() == "c2";
        let host = if is_reader { replica } else { "s1" };
        while let Some((op, reply)) = client.next().await {
            if is_reader && op != register::Op::Read {
                reply.fail("read-only");
            } else if let Some(line) = ask_at(host, &serde_json::to_string(&op).unwrap()).await {
                reply.returns(serde_json::from_str(&line).unwrap());
            }
        }
    })
}

#[test]
#[ignore = "slow"]
fn the_final_update_needs_only_one_client_and_hides_no_divergence() {
    let eventual = |replica| register_with_reader(replica).model("eventual").simulate(0..2);
    eventual("s1").assert_holds();
    eventual("s2").assert_violated("eventual");
    let demanding = register_with_reader("s1").each_takes_writes().simulate(0..1);
    demanding.assert_violated("the cluster serves calls when it has no fault");
}
