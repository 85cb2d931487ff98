//! The services that nodes may build on: three key-value stores and a timestamp oracle.

use std::collections::BTreeMap;

use seedbed_support::small::SmallMap;
use serde_json::Value;

use crate::harness::random::Random;
use crate::maelstrom::message::{
    Address, Fields, KEY_DOES_NOT_EXIST, Message, NOT_SUPPORTED, PRECONDITION_FAILED, Service,
};
use crate::maelstrom::revision::Behaviours;

/// The most writes that a read of `seq-kv` may miss.
const STALENESS_MAX: usize = 31;

/// What a request does to one key.
struct Effect {
    /// The fields of the response, without braces.
    response: String,
    /// The new value, if it differs from the old one.
    written: Option<String>,
}

/// The canonical form of a JSON text, in which neither spaces nor the order of fields matter.
fn canonical(json: &str) -> String {
    serde_json::from_str::<Value>(json).map_or_else(|_| json.to_owned(), |value| value.to_string())
}

fn error(code: i64, text: &str) -> Effect {
    let response = format!(r#""type":"error","code":{code},"text":{}"#, Value::from(text));
    Effect { response, written: None }
}

fn missing_key() -> Effect {
    error(KEY_DOES_NOT_EXIST, "key does not exist")
}

fn apply(request: &Fields<'_>, current: Option<&String>) -> Effect {
    let kind = request.kind();
    let holds = |field| current.is_some_and(|old| canonical(old) == canonical(request.text(field)));
    let write = |field| Effect {
        response: format!(r#""type":"{kind}_ok""#),
        written: if holds(field) { None } else { Some(request.text(field).to_owned()) },
    };
    match (kind.as_str(), current) {
        ("read", Some(value)) => {
            Effect { response: format!(r#""type":"read_ok","value":{value}"#), written: None }
        }
        ("write", _) => write("value"),
        ("cas", Some(_)) if holds("from") => write("to"),
        ("cas", Some(value)) => {
            let text = format!("current value {value} is not {}", request.text("from"));
            error(PRECONDITION_FAILED, &text)
        }
        ("cas", None) if request.get("create_if_not_exists") == Some(true) => write("to"),
        ("read" | "cas", None) => missing_key(),
        _ => error(NOT_SUPPORTED, "the requests are read, write and cas"),
    }
}

/// A key-value store whose writes have a total order, as in `lin-kv` and `seq-kv`.
#[derive(Default)]
struct OrderedStore {
    /// For each key, its values by the revision that wrote them.
    versions: BTreeMap<String, BTreeMap<usize, String>>,
    /// The latest revision of the store, which counts the requests that have tried to change it.
    revision: usize,
    /// The latest revision that each sender has observed.
    observed: SmallMap<Address, usize>,
}

impl OrderedStore {
    /// Serves a request, and returns the fields of the response. A request that changes nothing at
    /// `revision` takes effect there, and any other request after the latest revision.
    fn serve(&mut self, sender: Address, request: &Fields<'_>, mut revision: usize) -> String {
        let versions = self.versions.entry(canonical(request.text("key"))).or_default();
        let at = |revision| versions.range(..=revision).next_back().map(|(_, value)| value);
        let mut effect = apply(request, at(revision));
        if effect.written.is_some() {
            effect = apply(request, at(self.revision));
            self.revision += 1;
            revision = self.revision;
            versions.extend(effect.written.map(|value| (revision, value)));
        }
        self.observed.insert(sender, revision);
        effect.response
    }

    fn stale_revision(&self, sender: Address, random: &mut Random) -> usize {
        let unobserved = self.revision - self.observed.get(&sender).unwrap_or(&0);
        self.revision - random.index(unobserved.min(STALENESS_MAX) + 1)
    }
}

/// A value at one replica of `lww-kv`. The greater timestamp wins, and then the greater value.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Timestamped {
    timestamp: u64,
    value: String,
}

/// The store of `lww-kv`. Each key has two replicas, which now and then agree on the later write.
#[derive(Default)]
struct LastWriteWins(BTreeMap<String, [Option<Timestamped>; 2]>);

impl LastWriteWins {
    fn serve(
        &mut self,
        request: &Fields<'_>,
        behaviours: Behaviours,
        random: &mut Random,
    ) -> String {
        let replicas = self.0.entry(canonical(request.text("key"))).or_default();
        if random.one_in(4) {
            let latest = replicas.iter().flatten().max().cloned();
            replicas.fill(latest);
        }
        let replica = &mut replicas[random.index(2)];
        if replica.is_none() && request.kind() == "cas" && behaviours.lww_kv_ignores_create {
            return missing_key().response;
        }
        let effect = apply(request, replica.as_ref().map(|held| &held.value));
        if let Some(value) = effect.written {
            let timestamp = replica.as_ref().map_or(0, |held| held.timestamp + 1);
            *replica = Some(Timestamped { timestamp, value });
        }
        effect.response
    }
}

/// The state of all of Maelstrom's services in one run.
pub struct Services {
    lin_kv: OrderedStore,
    seq_kv: OrderedStore,
    lww_kv: LastWriteWins,
    /// The number of timestamps that `lin-tso` has issued, which is also the next timestamp.
    timestamps: u64,
    /// The behaviours of the run, which decide how `lww-kv` treats `create_if_not_exists`.
    behaviours: Behaviours,
    random: Random,
}

impl Services {
    pub fn new(seed: u64, behaviours: Behaviours) -> Services {
        Services {
            lin_kv: OrderedStore::default(),
            seq_kv: OrderedStore::default(),
            lww_kv: LastWriteWins::default(),
            timestamps: 0,
            behaviours,
            random: Random::new(seed, "services"),
        }
    }

    pub fn respond(&mut self, service: Service, message: &Message) -> Message {
        let sender = message.src;
        let request = &message.fields();
        let response = match service {
            Service::LinKv => self.lin_kv.serve(sender, request, self.lin_kv.revision),
            Service::SeqKv => {
                let revision = self.seq_kv.stale_revision(sender, &mut self.random);
                self.seq_kv.serve(sender, request, revision)
            }
            Service::LwwKv => self.lww_kv.serve(request, self.behaviours, &mut self.random),
            Service::LinTso if request.kind() == "ts" => {
                self.timestamps += 1;
                format!(r#""type":"ts_ok","ts":{}"#, self.timestamps - 1)
            }
            Service::LinTso => error(NOT_SUPPORTED, "the only request is ts").response,
        };
        let body = format!(r#"{{{response},"in_reply_to":{}}}"#, request.text("msg_id"));
        Message { src: message.dest, dest: sender, body }
    }

    /// The part of a service's state that `request` is about, as a name and a value for a page;
    /// `None` if the request's key has no value.
    pub fn entry(&self, service: Service, request: &Message) -> Option<[String; 2]> {
        let key = canonical(request.fields().text("key"));
        let latest = |store: &OrderedStore| store.versions.get(&key)?.values().next_back().cloned();
        let value = match service {
            Service::LinKv => latest(&self.lin_kv)?,
            Service::SeqKv => latest(&self.seq_kv)?,
            Service::LwwKv => {
                let replicas = self.lww_kv.0.get(&key)?.each_ref();
                match replicas.map(|replica| replica.as_ref().map(|held| held.value.as_str())) {
                    [one, other] if one == other => one?.to_owned(),
                    values => {
                        let [one, other] = values.map(|value| value.unwrap_or("nothing"));
                        format!("{one} at one replica, {other} at the other")
                    }
                }
            }
            Service::LinTso => {
                return Some(["next timestamp".to_owned(), self.timestamps.to_string()]);
            }
        };
        Some([format!("key {key}"), value])
    }
}

#[cfg(test)]
mod tests {
    use seedbed_judge::recorded::Request;
    use serde_json::json;

    use super::*;
    use crate::maelstrom::revision::Revision;

    /// Whether the judges find that 40 random requests satisfy a consistency model.
    fn satisfies(service: Service, model: &str, seed: u64) -> bool {
        let mut services = Services::new(seed, Revision::LATEST.behaviours());
        let mut random = Random::new(seed, "test");
        let mut history = String::new();
        for value in 0..40 {
            let process = random.index(3);
            let key = random.index(2);
            let (kind, function) = [("read", "get"), ("write", "put")][random.index(2)];
            let body = json!({ "type": kind, "key": key, "value": value }).to_string();
            let request =
                Message { src: Address::Node(process), dest: Address::Service(service), body };
            let read: Option<u64> = services.respond(service, &request).fields().get("value");
            let written = if kind == "write" { Some(value) } else { None };
            for (phase, value) in [("invoke", written), ("ok", read)] {
                let event = json!({
                    "process": process, "type": phase, "f": function, "key": key, "value": value,
                });
                history += &format!("{event}\n");
            }
        }
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, history).unwrap();
        let status = Request::new([file.path()], &[model]).judge("kv").unwrap().exit_status();
        assert!(status <= 1, "there is no verdict");
        status == 0
    }

    #[test]
    fn each_store_has_its_consistency_model_and_no_stronger_one() {
        let always = |service, model| (0..20).all(|seed| satisfies(service, model, seed));
        assert!(always(Service::LinKv, "linearizable"));
        assert!(always(Service::SeqKv, "sequential"));
        assert!(!always(Service::SeqKv, "linearizable"));
        assert!(!always(Service::LwwKv, "sequential"));
    }
}
