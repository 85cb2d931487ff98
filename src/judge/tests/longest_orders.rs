//! The longest linearizable orders, compared with all legal orders of small histories.

use seedbed_judge::history::Call;
use seedbed_judge::linearizable::{LongestOrder, longest_orders};
use seedbed_judge::object::{Kv, Object, Queue, Register, kv, pool, register};
use seedbed_judge::subject::Typed;

use crate::random::{TestRng, busy_clients, cases};

type Calls<O> = [Call<<O as Object>::Op, <O as Object>::Ret>];

/// The first return of a call that is not in the order.
fn reach<O: Object>(calls: &Calls<O>, order: &[usize]) -> u64 {
    let left = (0..calls.len()).filter(|call| !order.contains(call));
    left.filter_map(|call| calls[call].returned).min().unwrap_or(u64::MAX)
}

/// The calls that real time allows after an order.
fn allowed<O: Object>(calls: &Calls<O>, order: &[usize]) -> Vec<usize> {
    let left = (0..calls.len()).filter(|call| !order.contains(call));
    left.filter(|call| calls[*call].invoked <= reach::<O>(calls, order)).collect()
}

/// Adds an order to `all` if it is legal, and then each legal order that begins with it.
fn add_legal<O: Object>(object: &O, calls: &Calls<O>, order: &[usize], all: &mut Vec<Vec<usize>>) {
    let mut state = object.init();
    for call in order {
        let response = object.apply(&mut state, &calls[*call].op);
        if calls[*call].ret.as_ref().is_some_and(|recorded| *recorded != response) {
            return;
        }
    }
    all.push(order.to_vec());
    for call in allowed::<O>(calls, order) {
        add_legal(object, calls, &[order, &[call]].concat(), all);
    }
}

/// Checks the order of histories with a random response, and some with an unknown outcome.
fn agrees_with_all_orders<O: Object>(object: &O, op: fn(&mut TestRng, usize) -> O::Op) {
    let mut violated = 0;
    for seed in 0..cases(200) {
        let rng = &mut TestRng::new(seed as u64);
        let mut calls = busy_clients(object, (3, 7), rng, op);
        let (changed, source) = (rng.below(7), rng.below(7));
        calls[changed].ret = calls[source].ret.clone();
        if calls[changed].op != calls[source].op || rng.percent(20) {
            (calls[changed].ret, calls[changed].returned) = (None, None);
        }
        let orders = longest_orders(&Typed::new(object, &calls));
        let [LongestOrder { calls: order, illegal, .. }] = &orders[..] else {
            panic!("seed {seed}: {orders:?}")
        };
        let mut all = Vec::new();
        add_legal(object, &calls, &[], &mut all);
        assert!(all.contains(order), "seed {seed}: {order:?} is not legal");
        let furthest = all.iter().map(|other| reach::<O>(&calls, other)).max();
        assert_eq!(Some(reach::<O>(&calls, order)), furthest, "seed {seed}");
        let mut next = allowed::<O>(&calls, order);
        next.retain(|call| calls[*call].returned.is_some());
        assert_eq!(*illegal, next, "seed {seed}");
        for call in illegal {
            assert!(!all.contains(&[&order[..], &[*call]].concat()), "seed {seed}: {call}");
        }
        violated += usize::from(!illegal.is_empty());
    }
    assert!(violated >= 5, "{violated}");
}

#[test]
fn no_legal_order_gets_further_and_no_call_extends_it() {
    agrees_with_all_orders(&Register { initial: 9 }, |rng, call| match rng.percent(60) {
        true => register::Op::Read,
        false => register::Op::Write(call as u8),
    });
    agrees_with_all_orders(&Queue::default(), |rng, call| match rng.percent(50) {
        true => pool::Op::Take,
        false => pool::Op::Put(call as u8),
    });
}

#[test]
fn each_key_has_an_order_of_its_own() {
    let get = |key: &str, value: Option<&str>, time: u64| {
        let op = kv::Op { key: key.to_owned(), act: kv::Act::Get };
        Call::done(0, op, Some(kv::Ret::Value(value.map(str::to_owned))), time, time + 1)
    };
    let calls = [get("x", None, 0), get("x", Some("1"), 2), get("y", None, 4), get("x", None, 6)];
    let orders = longest_orders(&Typed::new(&Kv, &calls));
    let orders = Vec::from_iter(orders.into_iter().map(|order| (order.calls, order.illegal)));
    assert_eq!(orders, [(vec![0], vec![1]), (vec![2], vec![])]);
}
