//! What a step does to a site. The site after an edit is put together once, and then looked up.

use crate::check::state::interner::Table;
use crate::check::state::tables::{MANY_MESSAGES, Names};
use crate::check::state::vector::Order;
use crate::process::growth::Announcing;
use crate::world::DigestMap;

/// What a step does to one site.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Edit {
    /// The new contents of its node.
    pub contents: Option<u32>,
    pub subject: Option<Subject>,
    /// The senders whose messages a partition drops, one bit each.
    pub cut: u64,
    /// The messages that were sent to it.
    pub sent: Vec<u32>,
}

/// The message in the inbox that a step is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Subject {
    /// The oldest with this name is taken out.
    Arrives(u32),
    /// The newest with this name is replaced by so many copies.
    Becomes(u32, usize),
}

/// The first edits of one site, each with the site after it plus one, or else 0. They share a line
/// of the processor's cache, and one look at all of them needs no branch.
#[derive(Clone, Copy, Default)]
#[repr(align(32))]
struct First {
    edits: [u32; 4],
    after: [u32; 4],
}

/// Edits by number, and their results. Each thread has its own.
pub struct Edits {
    all: Table<Edit>,
    /// For each node, by its site.
    first: Vec<Vec<First>>,
    /// For each node the other results, by its site and the edit.
    later: Vec<DigestMap<u64, u32>>,
    inbox: Vec<u32>,
}

impl Edits {
    pub fn new(nodes: u8) -> Edits {
        let first = vec![Vec::new(); nodes.into()];
        Edits {
            all: Table::new(),
            first,
            later: vec![Announcing::default(); nodes.into()],
            inbox: Vec::new(),
        }
    }

    pub fn number(&mut self, edit: Edit) -> u32 {
        self.all.name(edit)
    }

    /// The site of a node after an edit.
    #[inline(always)]
    pub fn after(&mut self, names: &mut Names<'_>, node: usize, site: u32, edit: u32) -> u32 {
        let known = self.first[node].get(site as usize).map_or(0, |First { edits, after }| {
            (0..4).fold(0, |all, n| all | if edits[n] == edit { after[n] } else { 0 })
        });
        known.checked_sub(1).unwrap_or_else(|| self.after_other(names, node, site, edit))
    }

    #[inline(never)]
    fn after_other(&mut self, names: &mut Names<'_>, node: usize, site: u32, edit: u32) -> u32 {
        let (first, key) = (&mut self.first[node], u64::from(site) << 32 | u64::from(edit));
        if first.len() <= site as usize {
            first.resize(site as usize + 1, First::default());
        }
        let free = first[site as usize].after.iter().position(|it| *it == 0);
        if let Some(after) = free.is_none().then(|| self.later[node].get(&key)).flatten() {
            return *after;
        }
        let after = self.apply(names, node, site, edit);
        let first = &mut self.first[node][site as usize];
        match free {
            Some(n) => (first.edits[n], first.after[n]) = (edit, after + 1),
            None => _ = self.later[node].insert(key, after),
        }
        after
    }

    /// The site of a node after an edit, if that is asked only once.
    pub fn apply(&mut self, names: &mut Names<'_>, node: usize, site: u32, edit: u32) -> u32 {
        let (edit, inbox) = (&self.all.values()[edit as usize], &mut self.inbox);
        let (shared, name, site) = (names.shared, site, names.site(node, site));
        if site.inbox.len() > MANY_MESSAGES && shared.out_of_memory.get().is_some() {
            // The search stops, and nothing counts that it finds in this level.
            return name;
        }
        let contents = edit.contents.unwrap_or(site.contents);
        site.inbox.clone_into(inbox);
        match edit.subject {
            Some(Subject::Arrives(name)) => {
                inbox.remove(inbox.iter().position(|it| *it == name).expect("it is in flight"));
            }
            Some(Subject::Becomes(name, copies)) => {
                let n = inbox.iter().rposition(|it| *it == name).expect("it is in flight");
                inbox.splice(n..=n, std::iter::repeat_n(name, copies));
            }
            None => (),
        }
        if shared.order == Order::ByName {
            inbox.extend(&edit.sent);
            inbox.sort_unstable();
        } else {
            edit.sent.iter().for_each(|name| names.send(inbox, *name));
        }
        if edit.cut != 0 {
            inbox.retain(|name| edit.cut >> names.flight(*name).value.from.0 & 1 == 0);
        }
        names.name_site(node, contents, inbox)
    }
}
