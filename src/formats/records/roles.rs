//! The roles that the fields of a record can have, and the names that suggest them.

/// What a field says about its call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[doc(hidden)]
#[non_exhaustive]
pub enum Role {
    Process,
    Call,
    Return,
    Duration,
    Function,
    Key,
    Value,
    From,
    To,
    Result,
    Ok,
    Exists,
    Unknown,
    Missing,
    Refused,
}

/// Each role in the order of [`Role`], with its name and the fields that have it by default.
pub(super) const ROLES: [(Role, &str, &[&str]); 15] = [
    (Role::Process, "process", &["ClientId", "client_id", "client", "process"]),
    (Role::Call, "call", &["Call", "start"]),
    (Role::Return, "return", &["Return", "end"]),
    (
        Role::Duration,
        "duration",
        &["duration", "duration_ns", "duration_us", "duration_ms", "duration_s"],
    ),
    (Role::Function, "f", &["Input.Op", "Input.f", "Input.Type", "Input.Operation", "op", "f"]),
    (Role::Key, "key", &["Input.Key", "key"]),
    (Role::Value, "value", &["Input.Value", "value"]),
    (Role::From, "from", &["Input.From", "Input.Old", "Input.Expected", "from", "old", "expected"]),
    (Role::To, "to", &["Input.To", "Input.New", "Input.Value", "to", "new", "value"]),
    (Role::Result, "result", &["Output.Value", "Output.Result", "result", "Output"]),
    (Role::Ok, "ok", &["Output.Ok", "Output.Success", "ok", "success"]),
    (Role::Exists, "exists", &["Output.Exists", "Output.Found", "exists", "found"]),
    (Role::Unknown, "unknown", &["Output.Unknown", "unknown"]),
    (Role::Missing, "missing", &[]),
    (Role::Refused, "refused", &[]),
];

/// The words in the name of a field that suggest a role. They only lead to advice.
const HINTS: [(Role, &str); 9] = [
    (Role::Duration, "duration dur latency elapsed took rtt"),
    (Role::Return, "end ended endtime finish finished return completed complete stop received t1"),
    (Role::Call, "start started starttime begin began invoke invoked sent t0"),
    (Role::Process, "client process worker thread tid pid goroutine session user actor conn who"),
    (Role::Function, "op operation method action command cmd function func verb"),
    (Role::From, "from old expect expected prev previous compare"),
    (Role::To, "to new"),
    (Role::Key, "key k register path"),
    (Role::Value, "value val v arg args argument input payload data item element amount delta"),
];

impl Role {
    /// The name of the role in `--fields`.
    pub fn name(self) -> &'static str {
        ROLES[self as usize].1
    }

    /// Whether `--fields` may list the values with which a field has this role.
    pub fn takes_values(self) -> bool {
        matches!(self, Role::Ok | Role::Unknown | Role::Missing | Role::Refused)
    }

    /// Whether a field with this role has a time or a duration.
    pub fn is_time(self) -> bool {
        matches!(self, Role::Call | Role::Return | Role::Duration)
    }

    /// The role that the name of a field suggests.
    pub fn suggested_by(name: &str) -> Option<Role> {
        let words = words(name);
        let is_hint = |hint: &str| words.iter().any(|word| word == hint);
        let found = HINTS.iter().find(|(_, hints)| hints.split(' ').any(is_hint));
        found.map(|(role, _)| *role)
    }
}

/// The words of a name such as `startTime` or `start_time`, in lower case.
pub(super) fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut follows_lower_case = false;
    for letter in name.chars() {
        if follows_lower_case && letter.is_uppercase() {
            spaced.push(' ');
        }
        follows_lower_case = letter.is_lowercase();
        spaced.push(if letter.is_alphanumeric() { letter } else { ' ' });
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}
