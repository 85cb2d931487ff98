//! A client for several memcached servers and a database, with which the recipes are written.
//!
//! The first nodes are the caches, and the next node is the database. As in gomemcache, the client
//! alone decides where a key is stored: on the server whose index in its list is the key's CRC-32,
//! modulo the length of the list. A server that is listed twice gets twice as many keys.

use seedbed::client::{self, Connection, Either, Recipe, Unanswered};
use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::database::{Data, Database, Query};
use super::server::{Command, Config, Reply, Server};

pub type Service = Either<Server, Database>;
pub type Node = client::Node<Service>;
pub type Link<'a> = Connection<'a, Service>;

/// The server of a key.
///
/// # Errors
/// If the list is empty. The message is that of gomemcache.
pub fn pick<'a, T>(key: &str, list: &'a [T]) -> Result<&'a T, &'static str> {
    let place = (crc32fast::hash(key.as_bytes()) as usize).checked_rem(list.len());
    place.map(|place| &list[place]).ok_or("no servers configured or available")
}

/// The server of a key, if the list consists of the first `servers` nodes.
pub fn server_of(key: &str, servers: u8) -> NodeId {
    *pick(key, &Vec::from_iter(NodeId::all(servers))).expect("a scenario has a cache")
}

/// Sends a command to the server of its key.
pub async fn cache(link: &Link<'_>, key: &str, command: Command) -> Result<Reply, Unanswered> {
    cache_at(link, (server_of(key, link.config.0), None), key, command).await
}

/// Sends a command to a given server, and waits for the reply, with an optional timeout.
pub async fn cache_at(
    link: &Link<'_>,
    (server, timeout): (NodeId, Option<u32>),
    key: &str,
    command: Command,
) -> Result<Reply, Unanswered> {
    let server = timeout.into_iter().fold(link.at([server]), |it, units| it.within(units));
    server
        .ask(Either::Left((key.to_owned(), command)), |it| it.left().expect("it is a cache"))
        .await
}

pub async fn database(link: &Link<'_>, query: Query) -> Result<Data, Unanswered> {
    let server = link.at([NodeId(link.config.0)]);
    server.ask(Either::Right(query), |it| it.right().expect("it is the database")).await
}

/// The number in a reply, if it has one.
pub fn number(reply: &Reply) -> Option<Data> {
    let (Reply::Value(text) | Reply::Version(text, _)) = reply else { return None };
    text.trim_end().parse().ok()
}

/// A scenario with clients that run this recipe, `caches` memcached servers, and the database.
pub fn scenario(recipe: impl Recipe<Service = Service>, caches: u8) -> Scenario<Node> {
    client::scenario(recipe, (caches, Config { capacity: 8, epoch: 1_800_000_000 }, false))
        .servers(u32::from(caches) + 1)
        .nodes(u32::from(caches) + 3)
        .needs("a list with at least one server", |config, _| config.service.0 > 0)
        .needs("a capacity of at least one item", |config, _| config.service.1.capacity > 0)
        .deployable()
}

/// Adds every network fault, pauses, crashes and cancels to a large world.
pub(super) fn rough(world: Params) -> Params {
    world.losses(2).duplicates(2).partitions(2).pauses(2).crashes(2).cancels(1)
}

/// The result of a recipe: a value, or `None` if the recipe found none.
pub type Ret = Result<Option<Data>, Unanswered>;

/// How counterexamples show the result of a recipe.
pub(crate) fn show_result(ret: &Ret) -> Shown {
    match ret {
        Ok(Some(value)) => Shown::debug(value),
        Ok(None) => show!(None),
        Err(error) => Shown::debug(error),
    }
}

/// The value that a call returns in this event.
pub fn returned(event: &Event<'_, Node>) -> Option<Data> {
    let Event::Ended(_, Outcome::Ok(ret)) = event else { return None };
    ret.get::<Ret>().ok()?
}
