//! The names by which an explanation refers to accesses.

use super::{Act, Memory};

/// The name of the call with an index in its history, such as `p0#1`.
pub(crate) type CallNames<'a> = &'a (dyn Fn(usize) -> String + Sync);

/// Names the accesses of a memory: by their calls if those have names, or else by a description.
#[derive(Clone, Copy)]
pub(crate) struct AccessNames<'a> {
    pub memory: &'a Memory,
    pub calls: Option<CallNames<'a>>,
}

impl AccessNames<'_> {
    /// `p0#1`, or `process 0's write of 1 to key x`.
    pub fn of(&self, access: usize) -> String {
        match self.calls {
            Some(name) => name(self.memory.accesses[access].call),
            None => self.described(access, ""),
        }
    }

    /// `the earlier p0#1`, or `process 0's earlier write of 1 to key x`.
    pub fn earlier(&self, access: usize) -> String {
        match self.calls {
            Some(_) => format!("the earlier {}", self.of(access)),
            None => self.described(access, " earlier"),
        }
    }

    /// Makes a sentence of a text that may begin with a name. The name of a call keeps its case.
    pub fn sentence(&self, text: &str) -> String {
        match self.calls {
            Some(_) => format!("{text}."),
            None => crate::verdict::sentence(text),
        }
    }

    fn described(&self, access: usize, adjective: &str) -> String {
        let (memory, one) = (self.memory, &self.memory.accesses[access]);
        let who = format!("process {}'s{adjective}", one.process);
        if one.act == Act::Fence {
            let object = memory.objects.get(&access).map_or("", String::as_str);
            let what = if one.acquires { "acquire" } else { "release" };
            return format!("{who} {what} of {object}");
        }
        let sync = match (one.acquires, one.releases) {
            (true, true) => " synchronising",
            (true, false) => " acquiring",
            (false, true) => " releasing",
            (false, false) => "",
        };
        let (key, value) = (&memory.keys[one.key], &memory.values[one.value]);
        match (one.act, key.as_str()) {
            (Act::Write, "") => format!("{who}{sync} write of {value}"),
            (Act::Write, key) => format!("{who}{sync} write of {value} to key {key}"),
            (_, "") => format!("{who}{sync} read of {value}"),
            (_, key) => format!("{who}{sync} read of {value} from key {key}"),
        }
    }
}
