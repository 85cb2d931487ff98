//! What each setting of a world is, and what it means nothing without. The help texts of the
//! command line, `docs/settings.md`, and what is refused all follow from this table.

use std::fmt;
use std::sync::LazyLock;

use seedbed_support::wrap::{Rules, wrapped};

use crate::for_each_number;
use crate::protocol::ProcessId;
use crate::world::base::panics::caught;
use crate::world::old_schedule::{GROUPS, ScheduleSetting};
use crate::world::settings::{Clocks, Links, Params};
use crate::world::system::{Caller, Instance};

/// What a setting is about. The lists are in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "their titles say it")]
#[doc(alias = "category")]
pub enum Topic {
    Size,
    Time,
    Links,
    Partitions,
    Nodes,
    Calls,
    Searches,
}

impl Topic {
    /// All topics.
    pub const ALL: [Topic; 7] = {
        use Topic::*;
        [Size, Time, Links, Partitions, Nodes, Calls, Searches]
    };

    /// The title of its list.
    pub fn title(self) -> &'static str {
        match self {
            Topic::Size => "Size",
            Topic::Time => "Time",
            Topic::Links => "Messages",
            Topic::Partitions => "Partitions",
            Topic::Nodes => "Nodes",
            Topic::Calls => "Calls",
            Topic::Searches => "Model checking (`check` only)",
        }
    }
}

/// What a setting means nothing without.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "their texts say it")]
pub enum Need {
    Clocks,
    Drift,
    NoClocks,
    Horizon,
    Jump,
    Jumps,
    Delay,
    AnyDelay,
    Unordered,
    Partitions,
    Heals,
    Crashes,
    Pauses,
    Cancels,
    Others,
    Clients,
    Workload,
    Rare,
    Servers,
}

impl Need {
    /// Whether a world has it.
    pub fn is_met(self, instance: &Instance) -> bool {
        let Params { clocks, links, nodes, faults, .. } = &instance.params;
        match self {
            Need::Clocks => instance.timed(),
            Need::Drift => *clocks == Clocks::Bounded,
            Need::NoClocks => !instance.timed(),
            Need::Horizon => instance.params.horizon > 0,
            Need::Jump => instance.params.jump > 0,
            Need::Jumps => faults.jumps > 0,
            Need::Delay => instance.params.delay.is_some(),
            Need::AnyDelay => instance.delay_bounds().is_none(),
            Need::Unordered => *links == Links::Unordered,
            Need::Partitions => faults.partitions > 0,
            Need::Heals => !instance.params.lasting,
            Need::Crashes => faults.crashes > 0,
            Need::Pauses => faults.pauses > 0,
            Need::Cancels => faults.cancels > 0,
            Need::Others => *nodes > 1,
            Need::Clients => instance.params.clients > 0,
            Need::Workload => makes_calls(instance),
            Need::Rare => instance.has_rare,
            Need::Servers => instance.servers > 0,
        }
    }
}

/// What is missing, as a setting if there is one.
impl fmt::Display for Need {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Need::Clocks => "`clocks=perfect` (or `bounded`)",
            Need::Drift => "`clocks=bounded`",
            Need::NoClocks => "`clocks=asynchronous`",
            Need::Horizon => "`horizon`",
            Need::Jump => "`jump`",
            Need::Jumps => "`jumps`",
            Need::Delay => "`delay`",
            Need::AnyDelay => "unbounded message delays",
            Need::Unordered => "`links=unordered`",
            Need::Partitions => "`partitions`",
            Need::Heals => "`lasting=false`",
            Need::Crashes => "`crashes`",
            Need::Pauses => "`pauses`",
            Need::Cancels => "`cancels`",
            Need::Others => "a second node",
            Need::Clients => "`clients`",
            Need::Workload => "a workload that makes calls",
            Need::Rare => "timers that the scenario declares rare",
            Need::Servers => "servers in the scenario",
        })
    }
}

/// Whether a client makes a call, or would if there were one. Who makes none at first never does.
fn makes_calls(instance: &Instance) -> bool {
    let clients = instance.params.clients.max(1);
    let first = |client: u32| {
        let client = u16::try_from(client).expect("parameters are validated");
        let caller = Caller { client, process: ProcessId(client), number: 0, last: None };
        instance.machine.next_call(&caller).is_some()
    };
    // A workload that panics is the engines' finding.
    instance.params.calls == 0 || caught(|| (0..clients).any(first)).unwrap_or(true)
}

/// A setting of a world.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    /// Its name: `crashes` in `--set crashes=2`.
    pub name: &'static str,
    /// What it is.
    sentence: &'static str,
    /// What it is about.
    pub topic: Topic,
    /// What it means nothing without.
    pub needs: &'static [Need],
    /// Its value, if it is a number.
    number: Option<fn(&Params) -> u32>,
}

macro_rules! numbers {
    ($(
        $(#[doc = $doc:literal])* $name:ident: $($path:ident).+, $topic:ident [$($need:ident)*];
    )*) => {
        /// The settings that are numbers.
        const NUMBERS: &[Setting] = &[$(Setting {
            name: stringify!($name),
            sentence: concat!($($doc),*),
            topic: Topic::$topic,
            needs: &[$(Need::$need),*],
            number: Some(|params| params.$($path).+),
        }),*];
    };
}

for_each_number!(numbers);

/// The other settings.
const CHOICES: &[Setting] = &[
    Setting {
        name: "clocks",
        sentence: "The timing model. A timer fires at any time (`asynchronous`), exactly when it \
                   is due (`perfect`), or within `drift` of that time (`bounded`).",
        topic: Topic::Time,
        needs: &[],
        number: None,
    },
    Setting {
        name: "drift",
        sentence: "The maximum time by which a timer fires early or late, in time units.",
        topic: Topic::Time,
        needs: &[Need::Drift],
        number: None,
    },
    Setting {
        name: "delay",
        sentence: "The minimum and maximum delay of a message, in time units, such as `[1,3]`.",
        topic: Topic::Time,
        needs: &[Need::Clocks, Need::Others],
        number: None,
    },
    Setting {
        name: "links",
        sentence: "The delivery order on each link: any order (`unordered`), or the order of \
                   sending (`fifo`).",
        topic: Topic::Links,
        needs: &[Need::Others],
        number: None,
    },
    Setting {
        name: "topology",
        sentence: "The network topology: `full` (every pair of nodes has a link), `star`, `line`, \
                   `ring`, `tree` or `grid`.",
        topic: Topic::Links,
        needs: &[Need::Others],
        number: None,
    },
    Setting {
        name: "partition_kinds",
        sentence: "The kinds of partition that may happen, such as \
                   `[split,isolate,one-way,bridge,ring]`.",
        topic: Topic::Partitions,
        needs: &[Need::Partitions],
        number: None,
    },
    Setting {
        name: "in_flight",
        sentence: "What a partition does to messages in flight: they wait until it heals (`held`), \
                   are lost (`dropped`), or still arrive while later messages are lost \
                   (`delivered`).",
        topic: Topic::Partitions,
        needs: &[Need::Partitions],
        number: None,
    },
    Setting {
        name: "lasting",
        sentence: "Whether a partition is permanent and never heals: `true` or `false`.",
        topic: Topic::Partitions,
        needs: &[Need::Partitions],
        number: None,
    },
    Setting {
        name: "prompt",
        sentence: "Whether replies are synchronous: `true` or `false`. If so, a message from a \
                   server to a client is delivered in the step that sends it, which reduces the \
                   state space.",
        topic: Topic::Searches,
        needs: &[Need::Servers],
        number: None,
    },
    Setting {
        name: "ignored",
        sentence: "What happens to a message that its receiver ignores: it is consumed \
                   (`used-up`), or redelivered until the receiver reacts to it (`deferred`).",
        topic: Topic::Searches,
        needs: &[Need::Unordered, Need::AnyDelay],
        number: None,
    },
];

/// What a scenario may not declare in vain either, because somebody would believe that it happens.
/// Other settings may stand there in advance: they describe faults that only some variants have, or
/// bound the time of a trace.
const CLAIMS: [(&str, Need); 9] = [
    ("topology", Need::Others),
    ("horizon", Need::Clocks),
    ("bandwidth", Need::Clocks),
    ("bandwidth", Need::Delay),
    ("shortest_partition", Need::Clocks),
    ("shortest_partition", Need::Heals),
    ("torn", Need::Crashes),
    ("lost_saves", Need::Crashes),
    ("jumps", Need::Jump),
];

/// All settings, by topic.
pub fn all() -> impl Iterator<Item = &'static Setting> {
    Topic::ALL.into_iter().flat_map(about)
}

/// The settings of one topic.
pub fn about(topic: Topic) -> impl Iterator<Item = &'static Setting> {
    CHOICES.iter().chain(NUMBERS).filter(move |setting| setting.topic == topic)
}

impl Setting {
    /// What it is, in a sentence, with its unit.
    pub fn sentence(&self) -> &'static str {
        self.sentence.trim_start()
    }

    /// What it means nothing without, in words: `horizon` and `jump`.
    pub fn needs(&self) -> String {
        let Some((last, others)) = self.needs.split_last() else { return String::new() };
        let others = others.iter().map(Need::to_string).collect::<Vec<_>>().join(", ");
        if others.is_empty() { last.to_string() } else { format!("{others} and {last}") }
    }

    /// Whether it has a value with which nothing happens: 0, or the default.
    fn is_off(&self, params: &Params) -> bool {
        static OFF: LazyLock<Params> = LazyLock::new(|| Params { clients: 0, ..Params::default() });
        match self.number {
            Some(number) => [0, number(&OFF)].contains(&number(params)),
            None => params.get(self.name) == OFF.get(self.name),
        }
    }

    /// What it means nothing without, if the world does not have that.
    fn lacks(&self, instance: &Instance) -> Option<Need> {
        let lacks = self.needs.iter().copied().find(|need| !need.is_met(instance))?;
        (!self.is_off(&instance.params)).then_some(lacks)
    }
}

fn in_vain(name: &str, lacks: Need) -> String {
    format!("{name} has no effect without {lacks}")
}

/// Checks what a scenario declares.
///
/// # Errors
/// Which setting means nothing, and what is missing.
pub(crate) fn check_declared(instance: &Instance) -> Result<(), String> {
    let Params { drift, clocks, faults, .. } = &instance.params;
    // Without clocks, it decides which violations can happen in time.
    if *drift > 0 && *clocks == Clocks::Perfect {
        return Err(in_vain("drift", Need::Drift));
    }
    if instance.has_rare && faults.rare_timers == 0 && !instance.counts_rare {
        let how = "set a budget for rare timers, or `rare_timers(0)` to disable them";
        return Err(format!("`rare(..)` has no effect without `rare_timers`: {how}"));
    }
    let is_vain = |(name, need): &&(&str, Need)| {
        let setting = all().find(|setting| setting.name == *name).expect("it is a setting");
        !need.is_met(instance) && !setting.is_off(&instance.params)
    };
    CLAIMS.iter().find(is_vain).map_or(Ok(()), |(name, need)| Err(in_vain(name, *need)))
}

/// Checks the settings with these names, which somebody gives for this world.
///
/// # Errors
/// Which of them means nothing, and what is missing.
pub fn check_given(instance: &Instance, given: &[&str]) -> Result<(), String> {
    let given = all().filter(|setting| given.contains(&setting.name));
    let mut vain = given.filter_map(|setting| Some((setting.name, setting.lacks(instance)?)));
    vain.next().map_or(Ok(()), |(name, lacks)| Err(in_vain(name, lacks)))
}

/// Whether `resends=2`, say, means nothing in a simulation.
pub fn is_for_searches(setting: &str) -> bool {
    let name = setting.split('=').next();
    about(Topic::Searches).any(|searched| Some(searched.name) == name)
}

/// Checks that nobody gives a setting of searches for a simulation.
///
/// # Errors
/// Which of them means nothing.
pub fn check_simulated(params: &Params, given: &[&str]) -> Result<(), String> {
    let mut searched = about(Topic::Searches).filter(|setting| !setting.is_off(params));
    let vain = searched.find(|setting| given.contains(&setting.name));
    vain.map_or(Ok(()), |it| Err(format!("{} has no effect in a simulation", it.name)))
}

/// Turns off what a scenario declares and what means nothing any more, because other settings were
/// `given`: `before` and `now` are the worlds without and with them. Says what was turned off, and
/// why.
pub fn leave_out(
    params: &mut Params,
    (before, now): (&Instance, &Instance),
    given: &[&str],
) -> Vec<String> {
    let claims = |name: &str| CLAIMS.iter().any(|(claim, _)| *claim == name) || name == "skew";
    // Without clocks, the drift decides which violations can happen in time.
    let counts = |name: &str| claims(name) || name == "drift" && now.timed();
    let declared = all().filter(|it| counts(it.name) && !given.contains(&it.name));
    let fallen = declared.filter_map(|setting| {
        let lacks = setting.lacks(now).filter(|_| setting.lacks(before).is_none())?;
        let value = params.get(setting.name).unwrap_or_default();
        params.turn_off(setting.name);
        Some(format!("left out: {}={value}, which has no effect without {lacks}", setting.name))
    });
    fallen.collect()
}

/// A setting as the help and the manual describe it.
struct Row {
    name: &'static str,
    sentence: &'static str,
    needs: String,
}

/// All settings, those of the schedule too, in groups with their titles.
fn groups() -> Vec<(&'static str, Vec<Row>)> {
    let row = |it: &Setting| Row { name: it.name, sentence: it.sentence(), needs: it.needs() };
    let of_params = Topic::ALL.map(|topic| (topic.title(), about(topic).map(row).collect()));
    let row = |it: &ScheduleSetting| Row {
        name: it.name,
        sentence: it.sentence,
        needs: it.requires.text.to_owned(),
    };
    let of_schedule = GROUPS.map(|(title, settings)| (title, settings.iter().map(row).collect()));
    of_params.into_iter().chain(of_schedule).collect()
}

/// The settings as text, for a terminal with this many columns.
pub fn text(columns: usize) -> String {
    let widest = all().map(|setting| setting.name.len()).max().unwrap_or(0);
    let mut text = String::new();
    for (title, rows) in groups() {
        text += &format!("\n{title}:\n");
        for Row { name, sentence, needs } in rows {
            let needs = if needs.is_empty() { needs } else { format!(" Requires {needs}.") };
            let room = columns - widest - 4;
            let lines = wrapped(&format!("{sentence}{needs}"), room, room, Rules::PLAIN);
            for (n, line) in lines.iter().enumerate() {
                let name = if n == 0 { name } else { "" };
                text += &format!("  {name:widest$}  {line}\n");
            }
        }
    }
    text
}

/// The settings as tables in Markdown.
pub fn markdown() -> String {
    let table = |(title, rows): (&str, Vec<Row>)| {
        let row = |it: &Row| format!("| `{}` | {} | {} |\n", it.name, it.sentence, it.needs);
        let rows: String = rows.iter().map(row).collect();
        format!("## {title}\n\n| setting | description | requires |\n|---|---|---|\n{rows}")
    };
    Vec::from_iter(groups().into_iter().map(table)).join("\n")
}
