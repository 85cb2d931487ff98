//! A counter's reads lie within the bounds of its adds, as in Jepsen's checker `counter`, and its
//! final reads are a possible sum, as in Maelstrom's workload `pn-counter`.
//!
//! A read must count the adds that returned before it was invoked, and may count the others that
//! were invoked before it returned. Under `eventual`, only a final read must count any add.
//!
//! A read's bounds are the least and the greatest such sum, also with negative adds. A final read
//! must be exactly the sum of all acknowledged adds and some of unknown outcome. Those may take
//! effect at any time, so final reads may differ, but a later one only in a direction in which such
//! an add leads. If there are too many sums to list, the verdict is *unknown*. That takes dozens of
//! large adds with unknown outcomes.

use seedbed_histories::history::{Call, History};
use seedbed_histories::object::summing_counter::{Op, SummingCounter};
use seedbed_histories::object::{counter, events};
use seedbed_histories::subset_sums::SubsetSums;
use seedbed_support::plural::counted;

use super::definition::{Check, Checked, Invariant};
use super::final_reads::FinalReads;
use super::findings::{Example, Findings};
use crate::coverage::Coverage;
use crate::verdict::{Vacuous, Verdict};

pub static INVARIANT: Invariant = Invariant {
    name: "counter-bounds",
    object: "counter",
    about: "every read of a counter lies within the bounds of the completed and the invoked adds",
    about_eventual: "a counter invents nothing, and its final reads agree on the sum of the adds",
    implied_by: &["linearizable"],
    is_eventual_implied: true,
    needs_timing: true,
    has_specification: true,
};

type CounterCall = Call<Op, Option<i64>>;

/// The sums of the positive and of the negative amounts of some adds.
#[derive(Clone, Copy, Default)]
struct Sums {
    positive: i128,
    negative: i128,
}

impl Sums {
    fn and(self, amount: i128) -> Sums {
        Sums { positive: self.positive + amount.max(0), negative: self.negative + amount.min(0) }
    }
}

fn amount(call: &CounterCall) -> i128 {
    if let counter::Op::Add(amount) = call.op.plain { amount.into() } else { 0 }
}

/// The sums outside their bounds. An add that returns a sum is also a read.
fn out_of_bounds(counter: SummingCounter, calls: &[CounterCall], may_be_stale: bool) -> Findings {
    let mut findings = Findings::default();
    let mut invoked = Sums::default();
    let mut returned = Sums::default();
    // The add that stands for `--initial` is on no line. No replica is older than it.
    let initial = calls.iter().take_while(|call| call.line.is_none()).map(amount);
    let initial = initial.fold(Sums::default(), Sums::and);
    let mut required = vec![returned; calls.len()];
    for (index, returns) in events(&Vec::from_iter(calls)) {
        let amount = amount(&calls[index]);
        if !returns {
            invoked = invoked.and(amount);
            required[index] = if may_be_stale { initial } else { returned };
            continue;
        }
        returned = returned.and(amount);
        let Some(Some(sum)) = calls[index].ret else { continue };
        let own = counter.own_share(amount);
        let least = own + required[index].positive + invoked.negative - amount.min(0);
        let most = own + required[index].negative + invoked.positive - amount.max(0);
        if !(least..=most).contains(&sum.into()) {
            findings.add("Reads out of bounds", &|| Example {
                subject: sum.to_string(),
                sentence: format!(
                    "A call returns {sum}, but the adds give at least {least} and at most {most} \
                     at that time."
                ),
                calls: vec![index],
            });
        }
    }
    findings
}

/// Reports the final reads that are no possible sum. Returns whether that could be decided.
fn check_final_reads(calls: &[CounterCall], reads: &[usize], findings: &mut Findings) -> bool {
    let certain: i128 = calls.iter().filter(|call| call.returned.is_some()).map(amount).sum();
    let pending = calls.iter().filter(|call| call.returned.is_none());
    let uncertain = Vec::from_iter(pending.map(amount).filter(|amount| *amount != 0));
    let slack = uncertain.iter().copied().fold(Sums::default(), Sums::and);
    let rest = match uncertain.len() {
        0 => String::new(),
        adds => format!(", and {} of unknown outcome can't explain that", counted(adds, "add")),
    };
    let sums = SubsetSums::of(uncertain);
    let mut is_decided = true;
    let mut possible = Vec::new();
    for &read in reads {
        let Some(Some(sum)) = calls[read].ret else { continue };
        let excess = i128::from(sum) - certain;
        is_decided &= sums.is_some() || excess == 0;
        if (slack.negative..=slack.positive).contains(&excess)
            && sums.as_ref().is_none_or(|sums| sums.contains(excess))
        {
            possible.push((sum, read));
            continue;
        }
        findings.add("Wrong final reads", &|| Example {
            subject: sum.to_string(),
            sentence: format!(
                "A final read returns {sum}, but the acknowledged adds sum to {certain}{rest}."
            ),
            calls: vec![read],
        });
    }
    check_agreement(calls, &possible, slack, findings);
    is_decided
}

/// Reports final reads, given with their sums, that move away from an earlier one in a direction in
/// which no add of unknown outcome leads.
fn check_agreement(
    calls: &[CounterCall],
    reads: &[(i64, usize)],
    slack: Sums,
    findings: &mut Findings,
) {
    let mut lowest: Option<(i64, usize)> = None;
    let mut highest = None;
    for (index, returns) in events(&Vec::from_iter(reads.iter().map(|(_, read)| &calls[*read]))) {
        let (sum, read) = reads[index];
        if returns {
            lowest = lowest.into_iter().chain([(sum, read)]).min();
            highest = highest.max(Some((sum, read)));
            continue;
        }
        let falls = highest.filter(|(earlier, _)| sum < *earlier && slack.negative == 0);
        let rises = lowest.filter(|(earlier, _)| sum > *earlier && slack.positive == 0);
        if let Some((earlier, other)) = falls.or(rises) {
            findings.add("Diverged final reads", &|| Example {
                subject: sum.to_string(),
                sentence: format!("One final read returns {earlier}, and a later one {sum}."),
                calls: vec![other, read],
            });
        }
    }
}

/// Checks the history of a counter.
pub fn judge(
    counter: SummingCounter,
    history: &History<Op, Option<i64>>,
    check: Check,
    coverage: &mut Coverage,
) -> Checked {
    let calls = history.calls();
    if calls.iter().all(|call| call.ret.flatten().is_none()) {
        return Err(Vacuous::NoRead);
    }
    let mut findings = out_of_bounds(counter, calls, check == Check::Eventual);
    let within_bounds = "Every read is within the bounds implied by the adds.".to_owned();
    if check == Check::Invariant {
        return Ok(findings.verdict(within_bounds, Vec::new()));
    }
    let finals = FinalReads::of(history, |op| op.plain != counter::Op::Read);
    finals.count(coverage);
    let sums = finals.calls.iter().filter_map(|read| calls[*read].ret.flatten());
    let Some((least, most)) = sums.clone().min().zip(sums.max()) else {
        if findings.is_empty() {
            let is_fresh = out_of_bounds(counter, calls, false).is_empty();
            let stale = if is_fresh { "" } else { "some reads are stale, and " };
            let why = format!("{stale}no final read shows whether the counter converges");
            return Ok(Verdict::NotApplicable(why));
        }
        return Ok(findings.verdict(within_bounds, vec![finals.remark()]));
    };
    if !check_final_reads(calls, &finals.calls, &mut findings) && findings.is_empty() {
        return Ok(Verdict::unknown("the adds of unknown outcome have too many possible sums"));
    }
    let success = match least == most {
        true => format!("Every final read returns {least}, which the adds explain."),
        false => format!(
            "The final reads range from {least} to {most}, which adds of unknown outcome explain \
             if they took effect that late."
        ),
    };
    Ok(findings.verdict(success, vec![finals.remark()]))
}
