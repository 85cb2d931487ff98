//! The encoding of calls on the bank and the counter that `seedbed judge` uses. It extends the
//! encoding in `accounts`.

use seedbed_histories::object::checked_bank::{self, CheckedBank};
use seedbed_histories::object::summing_counter::{self, SummingCounter, plain_calls};
use seedbed_histories::object::{Bank, Counter, bank, counter};

use super::accounts::{account_without_balance, is_other_transfer};
use super::edn::Form;
use super::event::{EncodedCall, Event};
use super::field_names::is_acknowledgement;
use super::import::{Import, NilReads};
use super::vocabulary::number;
use super::{Call, History, Value};

impl Import for CheckedBank {
    fn op(event: &Event) -> Result<Self::Op, String> {
        Ok(checked_bank::Op { plain: Bank::op(event)?, is_refused: false })
    }

    fn ret(op: &Self::Op, event: &Event, nil: NilReads) -> Result<Option<Self::Ret>, String> {
        let is_read = matches!(op.plain, bank::Op::Read(_));
        if is_read && event.function == "read" && event.value == Form::Nil {
            return Ok(Some(checked_bank::Ret::Plain(Some(Vec::new()))));
        }
        let plain = Bank::ret(&op.plain, event, nil);
        if is_read
            && plain.is_err()
            && let Some(account) = account_without_balance(&event.value)
        {
            let read = Value::from(&event.value);
            return Ok(Some(checked_bank::Ret::WithoutBalance { account, read }));
        }
        let plain = plain?;
        if event.value == Form::Boolean(false) {
            return Ok(Some(checked_bank::Ret::Refused));
        }
        Ok(plain.map(checked_bank::Ret::Plain))
    }

    /// The first read only says what the balances are. One that stands for `--initial` counts.
    fn ignores_result(op: &Self::Op, event: &Event) -> bool {
        event.value != Form::Boolean(false) && is_other_transfer(&op.plain, event)
    }

    fn complete(op: &mut Self::Op, ret: &Self::Ret) {
        op.is_refused = *ret == checked_bank::Ret::Refused;
        if let checked_bank::Ret::Plain(plain) = ret {
            Bank::complete(&mut op.plain, plain);
        }
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        match ret {
            Some(checked_bank::Ret::Plain(plain)) => Bank::encoded(&op.plain, Some(plain)),
            Some(checked_bank::Ret::Refused) => EncodedCall::refused("transfer"),
            Some(checked_bank::Ret::WithoutBalance { read, .. }) => EncodedCall::of("read", read),
            Some(checked_bank::Ret::Overdrawn) | None => Bank::encoded(&op.plain, None),
        }
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        Bank::<Value>::leading_to(state)
    }

    fn summary(calls: &[Call<Self::Op, Self::Ret>]) -> Option<String> {
        let responses = || calls.iter().filter_map(|call| call.ret.as_ref());
        if responses().any(|ret| matches!(ret, checked_bank::Ret::WithoutBalance { .. })) {
            return None;
        }
        super::accounts::constant_sum(responses().filter_map(checked_bank::Ret::balances))
    }
}

impl Import for SummingCounter {
    fn op(event: &Event) -> Result<Self::Op, String> {
        let plain = Counter::op(event)?;
        let argument = number(&event.value).ok().filter(|_| plain != counter::Op::Read);
        Ok(summing_counter::Op { plain, argument, returns_sum: false })
    }

    fn ret(op: &Self::Op, event: &Event, nil: NilReads) -> Result<Option<Self::Ret>, String> {
        let is_add = op.plain != counter::Op::Read;
        if is_add && is_acknowledgement(&event.value) {
            return Counter::ret(&op.plain, &Event { value: Form::Nil, ..event.clone() }, nil);
        }
        let plain = Counter::ret(&op.plain, event, nil)?;
        Ok(if is_add { Some(number(&event.value).ok()) } else { plain })
    }

    fn complete(op: &mut Self::Op, ret: &Self::Ret) {
        op.returns_sum = op.plain != counter::Op::Read && ret.is_some();
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        match ret {
            Some(Some(sum)) if op.returns_sum => EncodedCall::with("add", Form::Integer(*sum)),
            _ => Counter::encoded(&op.plain, ret),
        }
    }

    fn in_words(&self, op: &Self::Op, ret: Option<&Self::Ret>) -> (String, Option<String>) {
        let (call, plain) = Counter.in_words(&op.plain, ret);
        let sum = ret.copied().flatten().filter(|_| op.returns_sum);
        (call, sum.map(|sum| sum.to_string()).or(plain))
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        Counter::leading_to(state)
    }

    fn summary(calls: &[Call<Self::Op, Self::Ret>]) -> Option<String> {
        let has_reads = calls.iter().any(|call| call.op.plain == counter::Op::Read);
        let has_sums = calls.iter().any(|call| call.op.returns_sum);
        Counter::summary(&plain_calls(&Vec::from_iter(calls))).filter(|_| has_reads || !has_sums)
    }
}

/// Forgets what the adds have returned if each has only repeated its argument. Returns whether they
/// have returned sums instead.
#[doc(hidden)]
pub fn keep_only_sums(history: &mut History<summing_counter::Op, Option<i64>>) -> bool {
    let returns_number = |call: &&mut Call<summing_counter::Op, Option<i64>>| call.op.returns_sum;
    let [calls, _] = history.calls_mut();
    let mut adds = calls.iter_mut().filter(returns_number);
    if adds.any(|add| add.ret != Some(add.op.argument)) {
        return true;
    }
    for add in calls.iter_mut().filter(returns_number) {
        add.op.returns_sum = false;
        add.ret = Some(None);
    }
    false
}
