//! A bank keeps its total, and shows no negative balance, as in Jepsen's bank test. Only the reads
//! are checked, so a store with snapshot isolation passes.

use seedbed_histories::history::History;
use seedbed_histories::object::bank;
use seedbed_histories::object::checked_bank::{CheckedBank, Op, Ret};

use super::definition::{Check, Checked, Invariant};
use super::final_reads::FinalReads;
use super::findings::{Example, Findings};
use crate::verdict::Vacuous;

pub static INVARIANT: Invariant = Invariant {
    name: "bank-total",
    object: "bank",
    about: "every read of a bank has the same total, and no balance is negative unless allowed",
    about_eventual: "a bank satisfies bank-total, and its reads after quiescence agree",
    implied_by: &["linearizable", "sequential", "eventual"],
    needs_timing: false,
    has_specification: true,
};

fn is_transfer(op: &Op) -> bool {
    matches!(op.plain, bank::Op::Transfer(..))
}

/// Compares the reads after quiescence, and says which they are.
fn check_final_reads(history: &History<Op, Ret>, findings: &mut Findings) -> String {
    let calls = history.calls();
    let finals = FinalReads::of(history, is_transfer);
    // Bank tests read all the time, so their last reads may well be stale.
    if !finals.are_marked {
        return "No `quiescence` event follows the transfers, so no reads are compared.".to_owned();
    }
    if calls.iter().any(|call| is_transfer(&call.op) && call.returned.is_none()) {
        return "A transfer may still take effect, so no reads are compared.".to_owned();
    }
    for &read in finals.calls.iter().filter(|read| calls[**read].ret != calls[finals.calls[0]].ret)
    {
        findings.add("Diverged final reads", &|| Example {
            subject: format!("process {}", calls[read].process),
            sentence: "Two final reads have different balances.".to_owned(),
            calls: vec![finals.calls[0], read],
        });
    }
    finals.remark()
}

/// Checks the history of a bank.
pub fn judge(bank: CheckedBank, history: &History<Op, Ret>, check: Check) -> Checked {
    let mut findings = Findings::default();
    let mut first = None;
    for (index, call) in history.calls().iter().enumerate() {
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
        let Some(sum) = ret.balances().map(bank::sum) else { continue };
        let (first_read, total) = *first.get_or_insert((index, sum));
        if sum != total {
            findings.add("Wrong totals", &|| Example {
                subject: sum.to_string(),
                sentence: format!(
                    "The sum of all balances is {total} in one read, and {sum} in another."
                ),
                calls: vec![first_read, index],
            });
        }
    }
    // The read that stands for `--initial` is on no line.
    let mut reads = history.calls().iter().filter(|call| !is_transfer(&call.op));
    if !reads.any(|read| read.ret.is_some() && read.line.is_some()) {
        return Err(Vacuous::NoRead);
    }
    let remark = (check == Check::Eventual).then(|| check_final_reads(history, &mut findings));
    let total = first.map_or(0, |(_, total)| total);
    let success = format!("The total balance is conserved: it is {total} in every read.");
    Ok(findings.verdict(success, Vec::from_iter(remark)))
}
