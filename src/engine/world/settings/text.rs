//! The values of a schedule's settings as text: on the command line, in reports and in traces.

use std::fmt;
use std::ops::RangeInclusive;

use crate::protocol::NodeId;
use crate::protocol::files::WriteOrder;
use crate::protocol::identity::Identity;

use super::schedule::Link;

/// A value of a setting. Its text has no spaces, and is parsed to the same value.
pub(crate) trait Text: Sized {
    /// # Errors
    /// What was expected.
    fn parse(text: &str) -> Result<Self, String>;
    fn text(&self) -> String;
}

impl Text for u32 {
    fn parse(text: &str) -> Result<Self, String> {
        text.trim().parse().map_err(|_| "expected a whole number of time units".to_owned())
    }

    fn text(&self) -> String {
        self.to_string()
    }
}

impl Text for bool {
    fn parse(text: &str) -> Result<Self, String> {
        text.trim().parse().map_err(|_| "expected `true` or `false`".to_owned())
    }

    fn text(&self) -> String {
        self.to_string()
    }
}

impl Text for WriteOrder {
    fn parse(text: &str) -> Result<Self, String> {
        let mut orders = [WriteOrder::Any, WriteOrder::Prefix].into_iter();
        let order = orders.find(|order| order.text() == text.trim().trim_matches('"'));
        order.ok_or_else(|| "expected `any` or `prefix`".to_owned())
    }

    fn text(&self) -> String {
        match self {
            WriteOrder::Any => "any".to_owned(),
            WriteOrder::Prefix => "prefix".to_owned(),
        }
    }
}

impl Text for Identity {
    fn parse(text: &str) -> Result<Self, String> {
        let mut all = [Identity::Inputs, Identity::CompleteView, Identity::RefinedView].into_iter();
        let identity = all.find(|identity| identity.text() == text.trim().trim_matches('"'));
        identity.ok_or_else(|| "expected `inputs`, `complete-view` or `refined-view`".to_owned())
    }

    fn text(&self) -> String {
        match self {
            Identity::Inputs => "inputs".to_owned(),
            Identity::CompleteView => "complete-view".to_owned(),
            Identity::RefinedView => "refined-view".to_owned(),
        }
    }
}

impl Text for RangeInclusive<u32> {
    fn parse(text: &str) -> Result<Self, String> {
        match Vec::<u32>::parse(text).as_deref() {
            Ok(&[exactly]) => Ok(exactly..=exactly),
            Ok(&[least, most]) => Ok(least..=most),
            _ => Err("expected a range of time units such as [10,50], or one number".to_owned()),
        }
    }

    fn text(&self) -> String {
        format!("[{},{}]", self.start(), self.end())
    }
}

impl Text for NodeId {
    fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let number = text.strip_prefix('n').unwrap_or(text).parse();
        number.map(NodeId).map_err(|_| format!("`{text}` is not a node such as n1"))
    }

    fn text(&self) -> String {
        self.to_string()
    }
}

impl Text for Link {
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

    fn text(&self) -> String {
        self.to_string()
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
impl<T: Text> Text for Vec<T> {
    fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let items = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
        if items.trim().is_empty() {
            return Ok(Vec::new());
        }
        items.split(',').map(|item| T::parse(item.trim().trim_matches('"'))).collect()
    }

    fn text(&self) -> String {
        format!("[{}]", Vec::from_iter(self.iter().map(T::text)).join(","))
    }
}
