//! Which nodes and links faults may hit. The settings are those of a scenario's schedule.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_support::small::by_insertion;
use seedbed_support::spelling::hint;

use crate::harness::front_end::{FrontEnd, Setting};
use crate::harness::points::{Pattern, SPARED_POINTS};

/// The keys of the table `[faults]` of a cluster file, which `--set` may also change.
pub const SETTINGS: [&str; 6] =
    ["faulty-nodes", "spared-nodes", "faulty-links", "spared-links", "crash-stop", SPARED_POINTS];

/// A directed link: the index of the node that sends, and that of the node that receives.
pub type Link = [usize; 2];

/// The nodes and links of a cluster that faults may hit. Nodes are given by their indices.
pub struct Targets {
    /// The nodes that may crash, pause, lose power, or have a wrong clock.
    pub nodes: Vec<usize>,
    /// The nodes that never restart after a crash or a power loss.
    pub crash_stop: Vec<usize>,
    /// The nodes that the settings name as faulty, or as the end of a faulty link.
    pub named: BTreeSet<usize>,
    /// The points at which no aimed fault strikes.
    pub spared_points: Vec<Pattern>,
    /// The only links that may fail; `None` if the settings name none, so that any link may.
    faulty_links: Option<Vec<Link>>,
    /// The links that never fail.
    spared_links: Vec<Link>,
}

pub fn index_of(name: &str, names: &[&str]) -> Result<usize, String> {
    let unknown = || format!("there is no node `{name}`; {}", hint(name, "nodes", names.to_vec()));
    names.iter().position(|known| *known == name).ok_or_else(unknown)
}

/// Parses the link `a->b`, the two links of `a-b`, or all links for `*`. The name of a node may
/// have hyphens, too.
fn links_of(text: &str, names: &[&str]) -> Result<Vec<Link>, String> {
    if text == "*" {
        let all = (0..names.len()).flat_map(|from| (0..names.len()).map(move |to| [from, to]));
        return Ok(all.filter(|[from, to]| from != to).collect());
    }
    let link =
        |from: &str, to: &str| Ok([index_of(from.trim(), names)?, index_of(to.trim(), names)?]);
    if let Some((from, to)) = text.split_once("->") {
        return link(from, to).map(|link| vec![link]);
    }
    let readings = text.match_indices('-').map(|(at, _)| link(&text[..at], &text[at + 1..]));
    let reading = readings.reduce(Result::or);
    let [from, to] =
        reading.ok_or_else(|| format!("`{text}` is no link, such as a-b or a->b"))??;
    Ok(vec![[from, to], [to, from]])
}

impl Targets {
    /// Reads the targets from the `settings` of `[faults]`. `names` has the names of all nodes, of
    /// which the first `servers` are the servers.
    pub fn new(
        settings: &BTreeMap<String, Vec<String>>,
        names: &[&str],
        servers: usize,
        front_end: FrontEnd,
    ) -> Result<Targets, String> {
        if let Some(key) = settings.keys().find(|key| !SETTINGS.contains(&key.as_str())) {
            return Err(format!("`[faults]` has no key `{key}`; {}", hint(key, "keys", SETTINGS)));
        }
        let nodes = |setting: Setting| -> Result<Option<Vec<usize>>, String> {
            let read = |list: &Vec<String>| list.iter().map(|it| index_of(it, names)).collect();
            settings
                .get(setting.key())
                .map(read)
                .transpose()
                .map_err(|why: String| format!("`{}`: {why}", front_end.name(setting)))
        };
        let links = |setting: Setting| -> Result<Option<Vec<Link>>, String> {
            let Some(list) = settings.get(setting.key()) else { return Ok(None) };
            let all: Result<Vec<_>, _> = list.iter().map(|it| links_of(it, names)).collect();
            all.map(|all| Some(all.concat()))
                .map_err(|why| format!("`{}`: {why}", front_end.name(setting)))
        };
        let faulty = nodes(Setting::FaultyNodes)?;
        let faulty_links = links(Setting::FaultyLinks)?;
        let ends = faulty_links.iter().flatten().flatten();
        let named = by_insertion(faulty.iter().flatten().chain(ends).copied());
        let spared = nodes(Setting::SparedNodes)?.unwrap_or_default();
        let is_faulty =
            |node: &usize| faulty.as_ref().map_or(*node < servers, |it| it.contains(node));
        let points = settings.get(SPARED_POINTS).map_or(&[][..], Vec::as_slice);
        Ok(Targets {
            spared_points: Pattern::parse_all(points, front_end)?,
            nodes: (0..names.len()).filter(|it| is_faulty(it) && !spared.contains(it)).collect(),
            crash_stop: nodes(Setting::CrashStop)?.unwrap_or_default(),
            named,
            faulty_links,
            spared_links: links(Setting::SparedLinks)?.unwrap_or_default(),
        })
    }

    /// The nodes that aimed faults may hit. Such a fault always ends with a restart.
    pub fn restarted_nodes(&self) -> Vec<usize> {
        self.nodes.iter().copied().filter(|node| !self.crash_stop.contains(node)).collect()
    }

    pub fn may_fail(&self, link: Link) -> bool {
        self.faulty_links.as_ref().is_none_or(|faulty| faulty.contains(&link))
            && !self.spared_links.contains(&link)
    }
}
