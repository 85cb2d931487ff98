//! Maelstrom's messages, addresses and error codes.
//!
//! A body is passed on as the text that its sender wrote, so no number is ever rounded.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::harness::settings::Names;

pub const NOT_SUPPORTED: i64 = 10;
pub const KEY_DOES_NOT_EXIST: i64 = 20;
pub const PRECONDITION_FAILED: i64 = 22;

/// The codes of the errors after which a request is known to have had no effect.
pub const DEFINITE_ERRORS: [i64; 9] = [1, 10, 11, 12, 14, 20, 21, 22, 30];

/// One of Maelstrom's built-in services: three key-value stores and a timestamp oracle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Service {
    LinKv,
    SeqKv,
    LwwKv,
    LinTso,
}

/// The sender or the receiver of a message. Nodes and clients are numbered from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub enum Address {
    Node(usize),
    Service(Service),
    Client(usize),
}

impl Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Address::Node(node) => write!(f, "n{node}"),
            Address::Client(client) => write!(f, "c{client}"),
            Address::Service(Service::LinKv) => f.write_str("lin-kv"),
            Address::Service(Service::SeqKv) => f.write_str("seq-kv"),
            Address::Service(Service::LwwKv) => f.write_str("lww-kv"),
            Address::Service(Service::LinTso) => f.write_str("lin-tso"),
        }
    }
}

impl From<Address> for String {
    fn from(address: Address) -> String {
        address.to_string()
    }
}

impl TryFrom<String> for Address {
    type Error = String;

    fn try_from(name: String) -> Result<Address, String> {
        let number = name.get(1..).and_then(|digits| digits.parse().ok()).unwrap_or(0);
        let services = [Service::LinKv, Service::SeqKv, Service::LwwKv, Service::LinTso];
        [Address::Node(number), Address::Client(number)]
            .into_iter()
            .chain(services.map(Address::Service))
            .find(|address| address.to_string() == name)
            .ok_or_else(|| format!("there is no node, client or service {name:?}"))
    }
}

impl Names {
    /// The name by which programs and reports know `address`.
    pub(super) fn of(&self, address: Address) -> String {
        match address {
            Address::Node(node) if node < self.0.len() => self.0[node].clone(),
            _ => address.to_string(),
        }
    }

    pub(super) fn of_node(&self, node: usize) -> String {
        self.of(Address::Node(node))
    }

    pub(super) fn address(&self, name: String) -> Result<Address, String> {
        if let Some(node) = self.0.iter().position(|known| *known == name) {
            return Ok(Address::Node(node));
        }
        match name.try_into()? {
            Address::Node(number) if !self.is_empty() => Err(format!("there is no n{number}")),
            address => Ok(address),
        }
    }

    pub(super) fn validate(&self) -> Result<(), String> {
        let is_allowed = |letter: char| letter.is_alphanumeric() || "-_.".contains(letter);
        for (node, name) in self.0.iter().enumerate() {
            let why = if !name.starts_with(char::is_alphabetic) || !name.chars().all(is_allowed) {
                "must be a letter, followed by letters, digits, `-`, `_` and `.`"
            } else if self.0[..node].contains(name) {
                "occurs twice"
            } else if matches!(
                name.clone().try_into(),
                Ok(Address::Client(_) | Address::Service(_))
            ) {
                "is that of a client or a service"
            } else {
                continue;
            };
            return Err(format!("in `--nodes`, the name {name:?} {why}"));
        }
        Ok(())
    }
}

/// A message of Maelstrom's protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Message {
    /// The sender that the message names. It is not always the node that wrote the message: a node
    /// may forward a request under its client's name.
    pub src: Address,
    pub dest: Address,
    /// The body of the message: the text of a JSON object, as its sender wrote it.
    pub body: String,
}

impl Message {
    /// Parses a line of a program's output.
    pub fn parse(line: &str, names: &Names) -> Result<Message, String> {
        #[derive(Deserialize)]
        struct Line<'a> {
            src: String,
            dest: String,
            #[serde(borrow)]
            body: &'a RawValue,
        }
        if !line.trim_start().starts_with('{') {
            return Err("it is no JSON object; logs belong on standard error".to_owned());
        }
        let Line { src, dest, body } =
            serde_json::from_str(line).map_err(|error| error.to_string())?;
        if !body.get().starts_with('{') {
            return Err("its body is no JSON object".to_owned());
        }
        Ok(Message {
            src: names.address(src)?,
            dest: names.address(dest)?,
            body: body.get().to_owned(),
        })
    }

    /// The line of JSON that the receiver of the message reads, with `id` in its envelope.
    pub fn line(&self, id: usize, names: &Names) -> String {
        let src = names.of(self.src);
        let dest = names.of(self.dest);
        let body = &self.body;
        format!(r#"{{"id":{id},"src":"{src}","dest":"{dest}","body":{body}}}"#)
    }

    pub fn fields(&self) -> Fields<'_> {
        Fields(serde_json::from_str(&self.body).unwrap_or_default())
    }
}

/// The fields of a message's body, as JSON texts. A missing field reads as `null`.
pub struct Fields<'a>(BTreeMap<String, &'a RawValue>);

impl<'a> Fields<'a> {
    pub fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// The field `name` as JSON text, which is `null` if the field is missing.
    pub fn text(&self, name: &str) -> &'a str {
        self.0.get(name).map_or("null", |value| value.get())
    }

    /// The field `name`, if it can be read as a `T`.
    pub fn get<T: Deserialize<'a>>(&self, name: &str) -> Option<T> {
        serde_json::from_str(self.text(name)).ok()
    }

    /// The field `type`, or an empty string if that is missing or no string.
    pub fn kind(&self) -> String {
        self.get("type").unwrap_or_default()
    }
}
