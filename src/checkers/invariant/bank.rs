//! A bank keeps its total, and shows no negative balance, as in Jepsen's bank test. Only the reads
//! are checked, so a store with snapshot isolation passes.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use seedbed_histories::history::{Call, History, Value};
use seedbed_histories::object::bank::{self, Balances};
use seedbed_histories::object::checked_bank::{CheckedBank, Op, Ret};
use seedbed_support::small::by_insertion;

use super::definition::{Check, Checked, Invariant};
use super::final_reads::FinalReads;
use super::findings::{Example, Findings};
use crate::coverage::Coverage;
use crate::verdict::{Vacuous, Verdict};

pub static INVARIANT: Invariant = Invariant {
    name: "bank-total",
    object: "bank",
    about: "every read of a bank has the same total, and no balance is negative unless allowed",
    about_eventual: "a bank satisfies bank-total, and its final reads agree",
    implied_by: &["linearizable", "sequential", "eventual"],
    is_eventual_implied: true,
    needs_timing: false,
    has_specification: true,
};

fn is_transfer(op: &Op) -> bool {
    matches!(op.plain, bank::Op::Transfer(..))
}

/// A read with its index and its balances.
type Read<'a> = (usize, &'a Balances<Value>);

/// Compares the final reads. Returns which they are, or else why they show nothing.
fn check_final_reads(
    history: &History<Op, Ret>,
    findings: &mut Findings,
    coverage: &mut Coverage,
) -> Result<String, String> {
    let calls = history.calls();
    let mut finals = FinalReads::of(history, is_transfer);
    finals.calls.retain(|read| calls[*read].line.is_some());
    finals.count(coverage);
    let [first, _, ..] = finals.calls[..] else {
        return Err("there are no two final reads that show whether the bank converges".to_owned());
    };
    let is_settled = !calls.iter().any(|call| is_transfer(&call.op) && call.returned.is_none());
    for &read in finals.calls.iter().filter(|read| calls[**read].ret != calls[first].ret) {
        // Bank tests read all the time, so their last reads may well be stale.
        if !finals.are_marked {
            return Err("the last reads differ, but no `quiescence` event precedes them".to_owned());
        } else if !is_settled {
            return Err("the final reads differ, but a transfer may still take effect".to_owned());
        }
        findings.add("Diverged final reads", &|| Example {
            subject: format!("process {}", calls[read].process),
            sentence: "Two final reads have different balances.".to_owned(),
            calls: vec![first, read],
        });
    }
    Ok(finals.remark())
}

/// The read that the others are compared with: the one that stands for `--initial`, which is on no
/// line, or else the first with the most frequent total.
fn reference<'a>(calls: &[Call<Op, Ret>], reads: &[Read<'a>]) -> Option<Read<'a>> {
    let mut counts = BTreeMap::new();
    for (_, balances) in reads {
        *counts.entry(bank::sum(balances)).or_insert(0_usize) += 1;
    }
    let rank = |(read, balances): &Read<'_>| {
        (calls[*read].line.is_some(), balances.is_empty(), Reverse(counts[&bank::sum(balances)]))
    };
    reads.iter().copied().min_by_key(rank)
}

/// Reports the reads with another total, and those with money in an account that can't have any.
fn check_reads(
    calls: &[Call<Op, Ret>],
    reads: &[Read<'_>],
    (reference, known): Read<'_>,
    findings: &mut Findings,
) {
    let total = bank::sum(known);
    let mut accounts: BTreeSet<_> = by_insertion(known.iter().map(|(account, _)| account));
    for call in calls {
        if let bank::Op::Transfer(from, to, _) = &call.op.plain {
            accounts.extend([from, to]);
        }
    }
    for &(read, balances) in reads {
        let sum = bank::sum(balances);
        if sum != total {
            findings.add("Wrong totals", &|| Example {
                subject: sum.to_string(),
                sentence: format!(
                    "The sum of all balances is {total} in one read, and {sum} in another."
                ),
                calls: vec![reference, read],
            });
        } else if let Some((account, balance)) =
            balances.iter().find(|it| !accounts.contains(&it.0))
        {
            findings.add("Unexpected accounts", &|| Example {
                subject: format!("{account:?}"),
                sentence: format!(
                    "Account {account:?} has {balance} in one read and nothing in another, but no \
                     transfer names it."
                ),
                calls: vec![reference, read],
            });
        }
    }
}

/// Checks the history of a bank.
pub fn judge(
    bank: CheckedBank,
    history: &History<Op, Ret>,
    check: Check,
    coverage: &mut Coverage,
) -> Checked {
    let calls = history.calls();
    let mut findings = Findings::default();
    let mut reads = Vec::new();
    for (index, call) in calls.iter().enumerate() {
        let Some(ret) = &call.ret else { continue };
        if let Some(flaw) = bank.flaw(ret) {
            let kind = match ret.balances() {
                Some(_) => "Reads with a negative balance",
                None => "Reads without a balance",
            };
            findings.add(kind, &|| Example {
                subject: format!("line {}", call.return_line.unwrap_or_default()),
                sentence: flaw.clone(),
                calls: vec![index],
            });
        }
        reads.extend(ret.balances().map(|balances| (index, balances)));
    }
    let reference = reference(calls, &reads);
    if let Some(reference) = reference {
        check_reads(calls, &reads, reference, &mut findings);
    }
    let finals =
        (check == Check::Eventual).then(|| check_final_reads(history, &mut findings, coverage));
    if findings.is_empty() {
        if reads.iter().all(|(read, _)| calls[*read].line.is_none()) {
            return Err(Vacuous::NoRead);
        } else if reads.iter().all(|(_, balances)| balances.is_empty()) {
            return Err(Vacuous::NoMoney);
        } else if reads.len() == 1 {
            return Err(Vacuous::NoTwoReads);
        } else if let Some(Err(why)) = finals {
            return Ok(Verdict::NotApplicable(why));
        }
    }
    let total = reference.map_or(0, |(_, balances)| bank::sum(balances));
    let success = format!("The total balance is conserved: it is {total} in every read.");
    Ok(findings.verdict(success, Vec::from_iter(finals.and_then(Result::ok))))
}
