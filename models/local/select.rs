//! Waits for several channels at once (Go's `select` over receives).
//!
//! A select checks all channels, registers with each of them, checks them *again*, and only then
//! sleeps. If several channels are ready, it serves them in round-robin order, so none starves.
//! Guarantees that a select returns if any channel has an item or is closed, and that with n
//! channels a ready one is served within n calls.
//!
//! Broken variants: no second check, so that an item which arrives between the check and the
//! registration wakes no thread; and always starting with the first channel, which starves the
//! others.

use std::sync::Arc;

use crate::sync::broken;

use super::channel::{Channel, Found, Watcher};

/// Waits for any of several channels.
///
/// ```
/// use models::local::{channel::Channel, select::Select};
///
/// let (numbers, ends) = (Channel::new(1), Channel::new(1));
/// std::thread::scope(|scope| {
///     scope.spawn(|| {
///         numbers.send(7).expect("it is open");
///         ends.close();
///     });
///     let channels = [&numbers, &ends];
///     let mut select = Select::new(&channels);
///     let mut found = [select.receive(), select.receive()];
///     found.sort();
///     assert_eq!(found, [(0, Some(7)), (1, None)]);
/// });
/// ```
#[derive(Debug)]
pub struct Select<'a, T> {
    channels: &'a [&'a Channel<T>],
    next: usize,
}

impl<'a, T> Select<'a, T> {
    /// Creates a select over these channels. Without channels, `receive` blocks forever.
    pub fn new(channels: &'a [&'a Channel<T>]) -> Self {
        Select { channels, next: 0 }
    }

    /// Waits for the next item, and returns it with the index of its channel.
    ///
    /// The item is `None` if that channel is closed and empty. Such a channel is returned each time
    /// that its turn comes.
    pub fn receive(&mut self) -> (usize, Option<T>) {
        loop {
            if let Some(found) = self.look() {
                return found;
            }
            let watcher = Arc::new(Watcher::new());
            self.channels.iter().for_each(|channel| channel.watch(&watcher));
            let found = if broken("select/looks-once") { None } else { self.look() };
            if found.is_none() {
                watcher.sleep();
            }
            self.channels.iter().for_each(|channel| channel.unwatch(&watcher));
            if let Some(found) = found {
                return found;
            }
        }
    }

    fn look(&mut self) -> Option<(usize, Option<T>)> {
        let count = self.channels.len();
        let first = if broken("select/biased") { 0 } else { self.next };
        for channel in (first..first + count).map(|n| n % count) {
            let item = match self.channels[channel].try_receive() {
                Found::Item(item) => Some(item),
                Found::End => None,
                Found::Nothing => continue,
            };
            self.next = channel + 1;
            return Some((channel, item));
        }
        None
    }
}
