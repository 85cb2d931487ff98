//! The drawing and the HTML page of a transactional history. They show the anomaly of the weakest
//! violated level.

use std::io;

use seedbed_histories::history::{self, Call, Outcome};
use seedbed_histories::object::Object;
use seedbed_support::sorting::SortByInteger;

use super::anomaly::Violations;
use super::history::History;
use crate::anomaly::{Anomaly, Member};
use crate::calls::Calls;
use crate::judgement::Judgement;
use crate::memory::Assumptions;
use crate::report::cycle::{Arrow, Row};
use crate::report::outputs::{OutputError, Outputs};
use crate::report::page::Evidence;
use crate::subject::Words;
use crate::verdict::Core;

impl History {
    /// Writes the requested drawing and page, in which each transaction is a call.
    #[doc(hidden)]
    pub fn write(
        &self,
        outputs: &Outputs,
        judgement: &Judgement,
        violations: &Violations,
    ) -> Result<(), OutputError> {
        if outputs.svg.is_none() && outputs.html.is_none() && outputs.edn.is_none() {
            return Ok(());
        }
        let anomaly = clearest_violation(judgement, violations);
        let calls = self.as_calls(anomaly.map_or(&[], |anomaly| &anomaly.transactions));
        let mut places = vec![0; calls.len()];
        calls.iter().enumerate().for_each(|(place, call)| places[call.op.0 as usize] = place);
        let placed =
            |numbers: &[usize]| Vec::from_iter(numbers.iter().map(|number| places[*number]));
        let core = anomaly.map(|anomaly| Core {
            calls: anomaly
                .transactions
                .iter()
                .map(|member| places[member.number as usize])
                .collect(),
            explanation: anomaly.sentences(),
            ..Core::default()
        });
        let evidence = Evidence {
            core: &core.unwrap_or_default(),
            order: &placed(judgement.order.as_ref().map_or(&[], |order| &order.calls)),
            rows: &anomaly.map(|anomaly| self.rows(anomaly, &places)).unwrap_or_default(),
        };
        let history = history::History::of_recorded(calls);
        let words: Words<Shown> = |_, (_, text), _| (text.clone(), None);
        let calls = Calls::worded(&Shown, &history, Assumptions::default(), words);
        let edn = |_: &mut dyn io::Write| Err(io::Error::other("transactions can't be exported"));
        outputs.write_evidence(&self.file, &calls, &judgement.in_a_line(), evidence, &edn)
    }

    /// The transactions in the order of their invocations.
    fn as_calls(&self, members: &[Member]) -> Vec<Call<(u32, String), ()>> {
        let mut calls = Vec::new();
        for (number, transaction) in (0..).zip(&self.transactions) {
            let member = members.iter().find(|member| member.number == number);
            let name = member.map(|member| format!("{} ", member.name)).unwrap_or_default();
            let end = if transaction.outcome == Outcome::Failed { ", aborted" } else { "" };
            let text = format!("{name}{}{end}", self.words(number));
            // It is invoked just after the last one that has ended by then.
            let invoked = 2 * u64::from(transaction.after.unwrap_or(number));
            let has_ended = transaction.outcome != Outcome::Unknown;
            calls.push(Call {
                returned: has_ended.then_some(2 * u64::from(number) + 1),
                line: transaction.line,
                return_line: transaction.return_line,
                ..Call::open(transaction.process, (number, text), invoked)
            });
        }
        calls.sort_by_integer(|call| call.invoked);
        calls
    }

    fn rows(&self, anomaly: &Anomaly, places: &[usize]) -> Vec<Row> {
        let members = &anomaly.transactions;
        let row = |(index, member): (usize, &Member)| Row {
            call: places[member.number as usize],
            name: member.name.clone(),
            origin: self.origin_of(member),
            steps: self.step_words(member.number),
            involved: member.incoming_step.into_iter().chain(member.outgoing_step).collect(),
            arrow: anomaly.cycle.get(index).map(|dependency| Arrow {
                from_step: member.outgoing_step,
                to_step: members[(index + 1) % members.len()].incoming_step,
                kind: dependency.kind,
                why: dependency.why.clone(),
            }),
        };
        members.iter().enumerate().map(row).collect()
    }

    fn origin_of(&self, member: &Member) -> String {
        let outcome = match self.transactions[member.number as usize].outcome {
            Outcome::Ok => "",
            Outcome::Failed => ", aborted",
            Outcome::Unknown => ", outcome unknown",
        };
        let line = member.line.map(|line| format!(", line {line}")).unwrap_or_default();
        format!("process {}{line}{outcome}", member.process)
    }
}

/// The violation of a weakest violated level. Of several, it is the one that relies least on
/// session order and real-time order.
fn clearest_violation<'a>(
    judgement: &Judgement,
    violations: &'a Violations,
) -> Option<&'a Anomaly> {
    let anomalies = judgement.weakest_violated().filter_map(|result| violations.get(result.model));
    anomalies.min_by_key(|anomaly| anomaly.cycle.iter().filter(|edge| edge.key.is_none()).count())
}

/// Transactions as calls that are only shown: each has its number and its words.
#[derive(Clone, Debug)]
struct Shown;

impl Object for Shown {
    type State = ();
    type Op = (u32, String);
    type Ret = ();
    type Held = ();

    fn init(&self) {}

    fn apply(&self, (): &mut (), _: &Self::Op) {}

    fn reads(&self, _: &Self::Op) -> bool {
        true
    }
}
