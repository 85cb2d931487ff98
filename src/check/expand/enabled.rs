//! What a site can do is put on its *menu* when a search first meets it. So a state needs no look
//! at the messages that nobody notices now, and most of its steps need no look at the cache.

use std::ops::Range;

use crate::check::state::memo::Place;
use crate::check::state::tables::Names;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::{DigestMap, Part, Topic};

use super::cache::{Enabled, Step, TransitionCache};
use super::deltas::Edits;

/// The topics of a node without a message or a fault.
pub const OWN: [fn(NodeId) -> Topic; 3] = [Topic::Timers, Topic::Resume, Topic::Restart];

/// What a query of a site is about: the name of a message, or from `u32::MAX` down one of [`OWN`].
#[derive(Clone, Copy)]
pub struct About(u32);

impl About {
    pub fn arrival(name: u32) -> About {
        About(name)
    }

    pub fn own(n: usize) -> About {
        About(!(n as u32))
    }

    #[inline]
    pub fn topic(self, node: usize) -> Topic {
        let own = OWN.get(!self.0 as usize);
        own.map_or(Topic::Arrival(self.0 as usize), |topic| topic(NodeId(node as u8)))
    }
}

/// A query that may have steps at a site, and its place in the cache.
pub type Offer = (About, Place);

/// The only step of an offer, if it is *plain*: it reads and changes no part but its node, and is
/// neither a suspect nor marked. Most steps are.
#[derive(Clone, Copy)]
pub struct Plain {
    offer: Offer,
    /// The contents of its node after it, their [id](Names::id), and the site.
    pub contents: u32,
    pub id: u32,
    pub site: u32,
    /// See [`Sort::number`](super::cache::Sort::number).
    pub number: u32,
    /// Its edits of other sites.
    sends: Run,
}

impl Plain {
    /// The same as any other step.
    pub fn listed(&self, node: usize, cache: &TransitionCache) -> Enabled {
        let span = cache.only(self.offer.1).expect("it is the only step");
        Enabled { topic: self.offer.0.topic(node), span, base: Part::Node(NodeId(node as u8)) }
    }
}

/// Some neighbours in a list.
#[derive(Clone, Copy)]
struct Run(u32, u32);

impl Run {
    /// What a list has from a place on.
    fn since<T>(begin: usize, list: &[T]) -> Run {
        Run(begin as u32, u32::try_from(list.len()).expect("there are fewer steps than numbers"))
    }

    #[inline(always)]
    fn range(self) -> Range<usize> {
        self.0 as usize..self.1 as usize
    }
}

/// The contents of a site's node with their id, its plain steps, and its other offers.
#[derive(Clone, Copy)]
struct Menu {
    contents: u32,
    id: u32,
    plain: Run,
    offers: Run,
}

/// The menu of a site that was not met yet.
const NEW: Menu = Menu { contents: u32::MAX, id: 0, plain: Run(0, 0), offers: Run(0, 0) };

/// The menus of all sites so far.
#[derive(Default)]
pub struct Menus {
    /// For each node, by the name of its site.
    all: Vec<Vec<Menu>>,
    plain: Vec<Plain>,
    offers: Vec<Offer>,
    sends: Vec<[u32; 2]>,
    /// The sends of each plain step, by its place in the cache.
    sends_of: DigestMap<Place, Run>,
    /// In the last state: the ids of the nodes' contents, the nodes with plain steps, and those
    /// with other offers, one bit each.
    pub ids: Vec<u32>,
    with_plain: u64,
    with_offers: u64,
}

impl Menus {
    pub fn new(nodes: usize) -> Menus {
        Menus { all: vec![Vec::new(); nodes], ids: vec![0; nodes], ..Menus::default() }
    }

    /// Begins with a state, and adds the contents of its nodes. Returns whether all its sites have
    /// a menu.
    #[inline(always)]
    pub fn open(&mut self, state: &mut StateVector) -> bool {
        let nodes = self.all.len();
        let (contents, sites) = (&mut state.parts[Part::FIXED..][..nodes], &state.sites[..nodes]);
        let (ids, mut with_plain, mut with_offers) = (&mut self.ids[..nodes], 0, 0);
        for node in (0..nodes).rev() {
            let menu = self.all[node].get(sites[node] as usize);
            let Some(menu) = menu.filter(|it| it.contents != NEW.contents) else { return false };
            (contents[node], ids[node]) = (menu.contents, menu.id);
            with_plain = 2 * with_plain + u64::from(menu.plain.0 < menu.plain.1);
            with_offers = 2 * with_offers + u64::from(menu.offers.0 < menu.offers.1);
        }
        (self.with_plain, self.with_offers) = (with_plain, with_offers);
        true
    }

    /// The contents of a site's node, if it has a menu.
    #[inline]
    pub fn contents(&self, node: usize, site: u32) -> Option<u32> {
        self.all[node].get(site as usize).map(|it| it.contents).filter(|it| *it != NEW.contents)
    }

    /// The nodes that have plain steps in the last state.
    #[inline(always)]
    pub fn with_plain(&self) -> impl Iterator<Item = usize> + use<> {
        ones(self.with_plain)
    }

    /// Those that have other offers.
    #[inline(always)]
    pub fn with_offers(&self) -> impl Iterator<Item = usize> + use<> {
        ones(self.with_offers)
    }

    /// The plain steps of a site.
    #[inline(always)]
    pub fn plain(&self, node: usize, site: u32) -> &[Plain] {
        &self.plain[self.all[node][site as usize].plain.range()]
    }

    /// Its other offers.
    #[inline(always)]
    pub fn offers(&self, node: usize, site: u32) -> &[Offer] {
        &self.offers[self.all[node][site as usize].offers.range()]
    }

    /// The other nodes whose sites a plain step changes, each with the edit.
    #[inline(always)]
    pub fn sends(&self, step: &Plain) -> &[[u32; 2]] {
        &self.sends[step.sends.range()]
    }

    /// Makes the menu of a site from its offers.
    pub fn add(
        &mut self,
        (names, cache, edits): (&mut Names<'_>, &TransitionCache, &mut Edits),
        (node, site): (usize, u32),
        offers: &[Offer],
    ) {
        let is_own = |edit: &&[u32; 2]| edit[0] as usize == node;
        let is_plain = |step: &Step<'_>| {
            let is_alone = step.parts().all(|(part, _)| part == Part::FIXED + node);
            is_alone && !step.sort.suspect && step.sort.marks == 0
        };
        let begins = (self.plain.len(), self.offers.len());
        for &offer in offers {
            let Some(step) = cache.only(offer.1).and_then(|it| cache.steps(it).find(is_plain))
            else {
                self.offers.push(offer);
                continue;
            };
            let own = step.edits.iter().find(is_own);
            let site = own.map_or(site, |[_, edit]| edits.apply(names, node, site, *edit));
            let sends = *self.sends_of.entry(offer.1).or_insert_with(|| {
                let begin = self.sends.len();
                self.sends.extend(step.edits.iter().filter(|edit| !is_own(edit)));
                Run::since(begin, &self.sends)
            });
            let (contents, number) = (names.site(node, site).contents, step.sort.number);
            let id = names.id(node, contents);
            self.plain.push(Plain { offer, contents, id, site, number, sends });
        }
        let (menus, contents) = (&mut self.all[node], names.site(node, site).contents);
        menus.resize(menus.len().max(site as usize + 1), NEW);
        menus[site as usize] = Menu {
            contents,
            id: names.id(node, contents),
            plain: Run::since(begins.0, &self.plain),
            offers: Run::since(begins.1, &self.offers),
        };
    }
}

/// The places of the bits that are set.
#[inline(always)]
fn ones(mut bits: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lowest = (bits != 0).then(|| bits.trailing_zeros() as usize);
        bits &= bits.wrapping_sub(1);
        lowest
    })
}
