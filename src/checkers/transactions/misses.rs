//! The cycles with exactly one anti-dependency, in the version order of a schedule. Levels that
//! allow other cycles can't keep their anti-dependencies in the graph.

use super::graph::{Link, TENTATIVE, Why};
use super::models::{Level, Order, Rule};
use super::schedule::Schedule;
use super::trail::Trail;
use super::versions::{Pair, Read};
use crate::search::Limits;
use crate::subject::NONE;

/// For each forbidden cycle an undecided pair that it depends on; or a cycle without such a pair.
/// The result is incomplete if the limits are reached.
pub(super) fn suspects(
    schedule: &mut Schedule<'_>,
    trail: &Trail,
    level: Level,
    limits: Limits,
) -> Result<Vec<Pair>, Vec<Link>> {
    let (edges, versions) = (schedule.graph.size().1, schedule.graph.versions);
    for pair in Vec::from_iter(schedule.pairs().filter(|pair| trail.is_open(*pair))) {
        schedule.add_in_order(pair, TENTATIVE);
    }
    let mut suspects = Vec::new();
    let searched = versions.reads.iter().try_for_each(|read| {
        let reader = schedule.commit_place(read.by);
        let next = schedule.missed_by(read).next();
        let Some(next) = next.filter(|writer| schedule.commit_place(*writer) < reader) else {
            return Ok(());
        };
        let path = if schedule.steps > limits.steps || limits.is_late() {
            None
        } else if level.rule == Rule::Updates {
            direct_link(schedule, trail, read, level.order).map(|link| vec![link])
        } else {
            schedule.path_back(Link::new(read.by, Why::Rw, read.key, next))
        };
        let Some(mut cycle) = path else { return Ok(()) };
        let pair = Pair { key: read.key, first: read.from, second: cycle[0].from };
        let assumed = if read.is_of_free() { assumption(trail, pair) } else { NONE };
        cycle.push(Link { assumed, ..Link::new(read.by, Why::Rw, read.key, pair.second) });
        suspects.push(match cycle.iter().find(|link| link.assumed == TENTATIVE) {
            Some(link) if link.why == Why::Rw => pair,
            Some(link) => Pair { key: link.key, first: link.from, second: link.to },
            None => return Err(cycle),
        });
        Ok(())
    });
    schedule.graph.truncate(edges);
    searched.map(|()| suspects)
}

fn assumption(trail: &Trail, pair: Pair) -> u32 {
    trail.index_of(pair).unwrap_or(TENTATIVE)
}

/// A dependency from a writer that a read has missed straight to the reader.
fn direct_link(
    schedule: &mut Schedule<'_>,
    trail: &Trail,
    read: &Read,
    order: Order,
) -> Option<Link> {
    let (history, versions, reader) = (schedule.graph.history, schedule.graph.versions, read.by);
    let is_earlier = |writer: &u32| schedule.commit_place(*writer) < schedule.commit_place(reader);
    let mut steps = 0;
    let link = schedule.missed_by(read).take_while(is_earlier).find_map(|writer| {
        steps += 1;
        let mut reads = versions.reads_of(reader).iter();
        let seen = reads.find(|other| versions.sources(other).contains(&writer));
        let seen = seen.map(|other| Link::new(writer, Why::Wr, other.key, reader));
        let mut overwritten = versions.writes_of(reader).iter().filter_map(|&(key, _)| {
            let is_free = versions.place(writer, key)? == NONE;
            let pair = Pair { key, first: writer, second: reader };
            let assumed = if is_free { assumption(trail, pair) } else { NONE };
            Some(Link { assumed, ..Link::new(writer, Why::Ww, key, reader) })
        });
        seen.or_else(|| Link::in_order(history, order, writer, reader))
            .or_else(|| overwritten.next())
    });
    schedule.steps += steps;
    link
}
