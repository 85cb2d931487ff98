//! How the calls of a counter and of a bank are written in recorded histories. `docs/objects.md`
//! says the same for users.

use super::Call;
use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Value};
use super::import::{Import, NilReads};
use super::vocabulary::{mismatch, number, unknown_function};
use crate::object::{Bank, Counter, bank, counter};

impl Import for Counter {
    fn op(event: &Event) -> Result<Self::Op, String> {
        let amount = || if event.value == Form::Nil { Ok(1) } else { number(&event.value) };
        match event.function.as_str() {
            "add" | "incr" | "increment" => amount().map(counter::Op::Add),
            "decr" | "decrement" => amount().map(|it| counter::Op::Add(it.wrapping_neg())),
            "read" | "get" => Ok(counter::Op::Read),
            _ => unknown_function(event, "add, incr, decr and read"),
        }
    }

    fn ret(op: &Self::Op, event: &Event, _: NilReads) -> Result<Option<Self::Ret>, String> {
        match (op, Self::op(event)?, &event.value) {
            (counter::Op::Read, counter::Op::Read, Form::Nil) => Ok(Some(Some(0))),
            (counter::Op::Read, counter::Op::Read, sum) => Ok(Some(Some(number(sum)?))),
            (counter::Op::Add(_), counter::Op::Add(_), _) => Ok(Some(None)),
            _ => mismatch::<Self, _>(op, event),
        }
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        match op {
            counter::Op::Add(amount) => EncodedCall::with("add", Form::Integer(*amount)),
            _ => EncodedCall::with("read", ret.copied().flatten().map_or(Form::Nil, Form::Integer)),
        }
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        Some(vec![(EncodedCall::with("add", state.clone()), Form::Nil)])
    }

    /// That is all that Jepsen asks of a counter.
    fn summary(calls: &[Call<Self::Op, Self::Ret>]) -> Option<String> {
        let is_within = counter::out_of_bounds(&Vec::from_iter(calls)).is_none();
        is_within.then(|| "Every read is within the bounds that the adds give.".to_owned())
    }
}

/// In JSON the keys of a map are texts, so `"a"` and `:a` are one account, and so are `"1"` and 1.
fn account(name: &Form) -> Value {
    name.name().parse().map_or_else(|_| Value::Text(name.name()), Value::Number)
}

fn balances(value: &Form) -> Result<bank::Balances<Value>, String> {
    let listed = || Some((0..).map(Form::Integer).zip(value.items()?.into_owned()).collect());
    let found =
        || format!("a read returns a map of accounts and balances, not {}", emit_str(value));
    let mut balances = Vec::new();
    for (name, balance) in value.entries().or_else(listed).ok_or_else(found)? {
        if !matches!(balance, Form::Nil | Form::Integer(0)) {
            balances.push((account(&name), number(&balance)?));
        }
    }
    balances.sort_unstable();
    Ok(balances)
}

impl Import for Bank<Value> {
    fn op(event: &Event) -> Result<Self::Op, String> {
        let field = |name| event.value.field(name).ok_or("a transfer has :from, :to and :amount");
        match event.function.as_str() {
            "transfer" => {
                let (from, to) = (account(&field("from")?), account(&field("to")?));
                Ok(bank::Op::Transfer(from, to, number(&field("amount")?)?))
            }
            "read" => Ok(bank::Op::Read(None)),
            _ => unknown_function(event, "transfer and read"),
        }
    }

    fn ret(op: &Self::Op, event: &Event, _: NilReads) -> Result<Option<Self::Ret>, String> {
        match (op, event.function.as_str()) {
            (bank::Op::Transfer(..), "transfer") => Ok(Some(None)),
            (bank::Op::Read(_), "read") => Ok(Some(Some(balances(&event.value)?))),
            _ => mismatch::<Self, _>(op, event),
        }
    }

    fn complete(op: &mut Self::Op, ret: &Self::Ret) {
        if let bank::Op::Read(seen) = op {
            seen.clone_from(ret);
        }
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        let bank::Op::Transfer(from, to, amount) = op else {
            let entry =
                |(account, balance): &(Value, i64)| (account.into(), Form::Integer(*balance));
            let map = ret.and_then(Option::as_ref).map(|all| Form::map(all.iter().map(entry)));
            return EncodedCall::with("read", map.unwrap_or(Form::Nil));
        };
        let names = ["from", "to", "amount"].map(|name| Form::Keyword(name.to_owned()));
        let values = [from.into(), to.into(), Form::Integer(*amount)];
        EncodedCall::with("transfer", Form::map(names.into_iter().zip(values)))
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        Some(vec![(EncodedCall::with("read", Form::Nil), state.clone())])
    }

    /// A store may keep the sum without being linearizable.
    fn summary(calls: &[Call<Self::Op, Self::Ret>]) -> Option<String> {
        let mut sums = calls.iter().filter_map(|call| call.ret.as_ref()?.as_ref()).map(bank::sum);
        let first = sums.next()?;
        sums.all(|sum| sum == first).then(|| format!("The sum stays: it is {first} in every read."))
    }
}
