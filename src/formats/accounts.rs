//! The encoding of counter and bank calls in history files. `docs/histories/objects.md` documents
//! it for users.

use clojure_reader::edn::Edn;
use seedbed_histories::object::{Bank, Counter, bank, counter};
use seedbed_support::sorting::CompactSort;

use super::Call;
use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Value};
use super::import::{Import, NilReads};
use super::vocabulary::{mismatch, number, unknown_function};

impl Import for Counter {
    fn op(event: &Event) -> Result<Self::Op, String> {
        let amount = || if event.value == Form::Nil { Ok(1) } else { number(&event.value) };
        match event.function.as_str() {
            "add" | "incr" | "increment" => amount().map(counter::Op::Add),
            "decr" | "decrement" => amount().map(|it| counter::Op::Add(it.wrapping_neg())),
            "read" | "get" | "final-read" => Ok(counter::Op::Read),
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

    fn ignores_result(op: &Self::Op, event: &Event) -> bool {
        *op != counter::Op::Read && Self::op(event) != Ok(*op)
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

    /// Notes that every read is within its bounds, if so. Jepsen asks no more of a counter.
    fn summary(calls: &[Call<Self::Op, Self::Ret>]) -> Option<String> {
        let is_within = counter::out_of_bounds(&Vec::from_iter(calls)).is_none();
        is_within.then(|| "Every read is within the bounds implied by the adds.".to_owned())
    }
}

/// The name of an account or a log. In JSON the keys of a map are texts, so `"a"` and `:a` are the
/// same name, and so are `"1"` and 1.
pub(super) fn map_key(name: &Form) -> Value {
    match name {
        Form::Integer(number) => Value::Number(*number),
        Form::String(text) | Form::Keyword(text) => map_key_of_text(text),
        other => map_key_of_text(&other.name()),
    }
}

/// The name of an account or a log, as `map_key` gives it, for a name that is still in its EDN map.
pub(super) fn map_key_of_edn(name: &Edn<'_>) -> Value {
    match name {
        Edn::Int(number) => Value::Number(*number),
        Edn::Str(text) | Edn::Key(text) => map_key_of_text(text),
        other => map_key(&other.clone().into()),
    }
}

fn map_key_of_text(text: &str) -> Value {
    text.parse().map_or_else(|_| Value::Text(text.to_owned()), Value::Number)
}

/// Copies a value out of a map. Cloning is slow, even for a number.
pub(super) fn form(value: &Edn<'_>) -> Form {
    if let Edn::Int(number) = value { Form::Integer(*number) } else { value.clone().into() }
}

/// The accounts of a read with their balances. In a list they are numbered from 0.
fn entries(read: &Form) -> Option<Vec<(Value, Form)>> {
    let Form::Other(Edn::Map(map)) = read else {
        return Some((0..).map(Value::Number).zip(read.items()?.into_owned()).collect());
    };
    Some(map.iter().map(|(name, balance)| (map_key_of_edn(name), form(balance))).collect())
}

/// The first account for which a read has `nil`.
pub(super) fn account_without_balance(read: &Form) -> Option<Value> {
    let mut entries = entries(read)?.into_iter();
    entries.find(|(_, balance)| *balance == Form::Nil).map(|(account, _)| account)
}

fn balances(value: &Form) -> Result<bank::Balances<Value>, String> {
    let found =
        || format!("a read must return a map of accounts and balances, not {}", emit_str(value));
    let entries = entries(value).ok_or_else(found)?;
    let mut balances = Vec::with_capacity(entries.len());
    for (account, balance) in entries {
        let balance = number(&balance)?;
        if balance != 0 {
            balances.push((account, balance));
        }
    }
    balances.compact_sort();
    Ok(balances)
}

fn transfer(value: &Form) -> Result<bank::Op<Value>, String> {
    let field = |name| {
        let found = if let Form::Other(Edn::Map(map)) = value {
            map.iter().find(|(key, _)| matches!(key, Edn::Key(key) if key == name))
        } else {
            None
        };
        found.map(|(_, value)| value).ok_or("a transfer needs :from, :to and :amount")
    };
    let (from, to) = (map_key_of_edn(field("from")?), map_key_of_edn(field("to")?));
    Ok(bank::Op::Transfer(from, to, number(&form(field("amount")?))?))
}

/// Whether a transfer returns something other than itself.
pub(super) fn is_other_transfer(op: &bank::Op<Value>, event: &Event) -> bool {
    matches!(op, bank::Op::Transfer(..)) && Bank::op(event).as_ref() != Ok(op)
}

/// Says so if all reads have the same sum.
pub(super) fn constant_sum<'a>(
    reads: impl Iterator<Item = &'a bank::Balances<Value>>,
) -> Option<String> {
    let mut sums = reads.map(bank::sum);
    let first = sums.next()?;
    sums.all(|sum| sum == first)
        .then(|| format!("The total balance is conserved: it is {first} in every read."))
}

impl Import for Bank<Value> {
    fn op(event: &Event) -> Result<Self::Op, String> {
        match event.function.as_str() {
            "transfer" => transfer(&event.value),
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

    fn ignores_result(op: &Self::Op, event: &Event) -> bool {
        is_other_transfer(op, event)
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
        constant_sum(calls.iter().filter_map(|call| call.ret.as_ref()?.as_ref()))
    }
}
