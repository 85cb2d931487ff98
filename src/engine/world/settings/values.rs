//! The values of settings: as text on the command line and in reports, and as JSON.

use std::fmt;
use std::ops::RangeInclusive;

use serde::Deserialize;
use serde_json::Value;

use crate::protocol::files::WriteOrder;
use crate::protocol::identity::Identity;
use crate::protocol::{NodeId, Topology};
use crate::world::base::PartitionKind;

use super::network::{Clocks, Ignored, InFlight, Links};
use super::targets::Link;

/// The value of a setting. Its text is its JSON without quotes, and parses to the same value.
pub(super) trait SettingValue {
    /// The error says what was expected.
    fn parse(text: &str) -> Result<Self, String>
    where
        Self: Sized;

    fn json(&self) -> Value;

    /// Whether the value makes nothing happen, whatever its setting is.
    fn is_off(&self) -> bool {
        false
    }
}

/// A field of the settings, whatever its type is.
pub(super) trait SettingField {
    fn assign(&mut self, text: &str) -> Result<(), String>;
}

impl<T: SettingValue> SettingField for T {
    fn assign(&mut self, text: &str) -> Result<(), String> {
        T::parse(text.trim()).map(|value| *self = value)
    }
}

/// The text of a value. It has no spaces.
pub(crate) fn value_text(value: &Value) -> String {
    value.to_string().replace('"', "")
}

impl SettingValue for u32 {
    fn parse(text: &str) -> Result<Self, String> {
        text.trim().parse().map_err(|_| "expected a non-negative integer".to_owned())
    }

    fn json(&self) -> Value {
        (*self).into()
    }

    fn is_off(&self) -> bool {
        *self == 0
    }
}

impl SettingValue for bool {
    fn parse(text: &str) -> Result<Self, String> {
        text.parse().map_err(|_| "expected `true` or `false`".to_owned())
    }

    fn json(&self) -> Value {
        (*self).into()
    }

    fn is_off(&self) -> bool {
        !self
    }
}

/// Enums whose variants have the names that serde gives them.
macro_rules! serde_names {
    ($($type:ty),*) => {$(
        impl SettingValue for $type {
            fn parse(text: &str) -> Result<Self, String> {
                let name = serde::de::value::StrDeserializer::new(text.trim_matches('"'));
                Self::deserialize(name).map_err(|error: serde::de::value::Error| error.to_string())
            }

            fn json(&self) -> Value {
                serde_json::json!(self)
            }
        }
    )*};
}

serde_names!(Clocks, Ignored, InFlight, Links, PartitionKind, Topology);

impl SettingValue for WriteOrder {
    fn parse(text: &str) -> Result<Self, String> {
        let mut orders = [WriteOrder::Any, WriteOrder::Prefix].into_iter();
        let order = orders.find(|order| order.json() == text.trim_matches('"'));
        order.ok_or_else(|| "expected `any` or `prefix`".to_owned())
    }

    fn json(&self) -> Value {
        match self {
            WriteOrder::Any => "any".into(),
            WriteOrder::Prefix => "prefix".into(),
        }
    }

    fn is_off(&self) -> bool {
        *self == WriteOrder::Any
    }
}

impl SettingValue for Identity {
    fn parse(text: &str) -> Result<Self, String> {
        let mut all = [Identity::Inputs, Identity::CompleteView, Identity::RefinedView].into_iter();
        let identity = all.find(|identity| identity.json() == text.trim_matches('"'));
        identity.ok_or_else(|| "expected `inputs`, `complete-view` or `refined-view`".to_owned())
    }

    fn json(&self) -> Value {
        match self {
            Identity::Inputs => "inputs".into(),
            Identity::CompleteView => "complete-view".into(),
            Identity::RefinedView => "refined-view".into(),
        }
    }
}

/// An optional setting. No text makes it unstated again.
impl<T: SettingValue> SettingValue for Option<T> {
    fn parse(text: &str) -> Result<Self, String> {
        T::parse(text).map(Some)
    }

    fn json(&self) -> Value {
        self.as_ref().map_or(Value::Null, T::json)
    }

    fn is_off(&self) -> bool {
        self.as_ref().is_none_or(T::is_off)
    }
}

/// The bounds of `delay`, or `null` for none.
impl SettingValue for Option<(u32, u32)> {
    fn parse(text: &str) -> Result<Self, String> {
        match Vec::<u32>::parse(text).as_deref() {
            Ok(&[least, most]) => Ok(Some((least, most))),
            _ if text == "null" => Ok(None),
            _ => Err("expected a range such as [1,3]".to_owned()),
        }
    }

    fn json(&self) -> Value {
        self.map(<[u32; 2]>::from).into()
    }
}

impl SettingValue for RangeInclusive<u32> {
    fn parse(text: &str) -> Result<Self, String> {
        match Vec::<u32>::parse(text).as_deref() {
            Ok(&[exactly]) => Ok(exactly..=exactly),
            Ok(&[least, most]) => Ok(least..=most),
            _ => Err("expected a range of time units such as [10,50], or one number".to_owned()),
        }
    }

    fn json(&self) -> Value {
        [*self.start(), *self.end()].into()
    }
}

impl SettingValue for NodeId {
    fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let number = text.strip_prefix('n').unwrap_or(text).parse();
        number.map(NodeId).map_err(|_| format!("`{text}` is not a node such as n1"))
    }

    fn json(&self) -> Value {
        self.to_string().into()
    }
}

impl SettingValue for Link {
    fn parse(text: &str) -> Result<Self, String> {
        let wrong = || format!("`{}` is not a link such as n0-n1, n0->n1 or n0-*", text.trim());
        let end = |text: &str| match text.trim() {
            "*" => Ok(None),
            node => NodeId::parse(node).map(Some).map_err(|_| wrong()),
        };
        let one_way = text.split_once("->");
        let (from, to) = one_way.or_else(|| text.split_once('-')).ok_or_else(wrong)?;
        Ok(Link { from: end(from)?, to: end(to)?, is_one_way: one_way.is_some() })
    }

    fn json(&self) -> Value {
        self.to_string().into()
    }
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let end = |node: Option<NodeId>| node.map_or("*".to_owned(), |node| node.to_string());
        let arrow = if self.is_one_way { "->" } else { "-" };
        write!(f, "{}{arrow}{}", end(self.from), end(self.to))
    }
}

/// A list may have brackets, and its items may have quotes, as in JSON.
impl<T: SettingValue> SettingValue for Vec<T> {
    fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let items = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
        if items.trim().is_empty() {
            return Ok(Vec::new());
        }
        items.split(',').map(|item| T::parse(item.trim().trim_matches('"'))).collect()
    }

    fn json(&self) -> Value {
        self.iter().map(T::json).collect()
    }

    fn is_off(&self) -> bool {
        self.is_empty()
    }
}
