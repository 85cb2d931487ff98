//! Violations that must be detected in histories of a bank, a counter and memcached.

use crate::common::{Recording, edn, json};

const OPENS: &str = "0 read -> {0 4, 1 6}; 1 transfer {:from 0 :to 1 :amount 7}";

#[test]
fn a_negative_balance_is_a_violation_unless_it_is_allowed() {
    for text in [
        edn(&format!("{OPENS}; 0 read -> {{0 -3, 1 13}}")),
        edn(&format!("{OPENS}; 1 transfer {{:from 1 :to 0 :amount 7}}; 0 read -> {{0 4, 1 6}}")),
        edn("0 read -> [-1 11]; 0 read -> [-1 11]"),
        json(r#"0 read -> {"a":-1,"b":11}; 0 read -> {"a":-1,"b":11}"#),
    ] {
        let mut bank = Recording::of(&text);
        bank.assert_says("bank", &[": violated", "`--negative-balances`"]);
        bank.request.negative_balances = true;
        bank.assert_says("bank", &[": holds"]);
    }
    let sequential = Recording::of(&edn("0 read -> [-1 11]")).models("sequential");
    sequential.assert_says("bank", &[": violated"]);
}

#[test]
fn a_transfer_that_is_not_done_overdraws_nothing() {
    for end in ["?nil", "!nil", "false"] {
        let text = edn(&format!("{OPENS} -> {end}; 0 read -> {{0 4, 1 6}}"));
        Recording::of(&text).assert_says("bank", &[": holds", "!Warning"]);
    }
}

#[test]
fn a_balance_of_nil_is_always_a_violation() {
    for text in [edn("0 read -> {0 0, 1 5}; 0 read -> {0 nil, 1 5}"), json("0 read -> [nil,5]")] {
        let mut bank = Recording::of(&text);
        bank.request.negative_balances = true;
        bank.assert_says("bank", &[": violated", "account 0 has nil"]);
        bank.models("sequential").assert_says("bank", &[": violated"]);
    }
}

#[test]
fn what_an_add_returns_is_judged() {
    for (calls, expected) in [
        ("0 incr -> 1; 1 incr -> 1; 1 read -> 2", "Two adds return 1"),
        ("0 incr -> 2; 1 incr -> 1", "at least 1 and at most 1"),
        ("0 add 2 -> 2; 1 add 3 -> 6", ": violated"),
        ("0 add 2 -> 2; 1 add 3 -> 3; 1 add 1 -> 6", ": violated"),
        ("0 add 5 -> 5; 1 decr 2 -> 4", ": violated"),
        ("0 incr -> 0; 1 incr -> 2", ": violated"),
        ("0 incr [1 nil] -> [1 1]; 0 incr [2 nil] -> [2 0]", ": violated"),
        ("0 incr -> 1; 1 incr -> 2; 1 read -> 2", ": holds"),
        ("0 add 5 -> 5; 1 decr 2 -> 3; 0 add 2 -> 5", ": holds"),
        ("0 incr -> ?nil; 1 incr -> 2; 1 incr -> nil; 1 incr -> 4", ": holds"),
        ("0 add 2 -> 0; 1 add 3 -> 2; 1 read -> 5", ": holds"),
        ("0 add 2 -> 0; 1 add 3 -> 2", "the sum before the add"),
        // As in Jepsen's tests, these adds only repeat their amounts.
        ("0 add 1; 1 add 1; 0 add 3; 1 read -> 5", ": holds"),
    ] {
        Recording::of(&edn(calls)).assert_says("counter", &[expected]);
    }
    let twice = Recording::of(&json("0 incr -> 1; 1 incr -> 1"));
    twice.models("sequential").assert_says("counter", &[": violated"]);
    Recording::of(&edn("0 incr -> 8")).initial("7").assert_says("counter", &[": holds"]);
}

/// A history of memcached in which a value of one length can't be extended by another length.
fn not_stored(command: &str, lengths: [usize; 2], found: &str) -> Recording {
    let [old, more] = [("a", lengths[0]), ("b", lengths[1])].map(|(text, n)| text.repeat(n));
    let found = found.replace("OLD", &old).replace("MORE", &more);
    Recording::of(&edn(&format!(
        r#"0 set [1 "{old}"] -> [1 "STORED"]; 0 {command} [1 "{more}"] -> [1 "NOT_STORED"];
           0 get [1 nil] -> [1 {found}]"#
    )))
}

#[test]
fn memcached_keeps_an_item_that_would_get_too_large() {
    for command in ["append", "prepend"] {
        for (lengths, found, expected) in [
            ([600, 600], "\"OLD\"", ": holds"),
            ([964, 1], "\"OLD\"", ": holds"),
            ([600, 600], "nil", "could be wrong"),
            ([600, 600], "\"OLDMORE\"", ": violated"),
            ([600, 600], "\"MOREOLD\"", ": violated"),
            ([400, 400], "\"OLD\"", ": violated"),
        ] {
            not_stored(command, lengths, found).assert_says("memcached", &[expected]);
        }
    }
    not_stored("replace", [600, 600], "\"OLD\"").assert_says("memcached", &[": violated"]);
}
