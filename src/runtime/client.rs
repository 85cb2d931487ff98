//! Clients: asynchronous tasks, and the ports through which they call nodes.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use tokio::sync::Notify;
use tokio::sync::mpsc::{self, UnboundedSender};

use crate::protocol::{CallId, Chance, Chooser, NodeId, Outcome, ProcessId};
use crate::world::{Caller, Op, Ret};

use super::inbox::{Arrival, Request, outcome};
use super::names::ProcessNames;
use super::platform::sleep;
use super::tables::{Held, Tables};
use super::time::{UNIT, between};

/// A node's port for client calls. It is closed while the node is down.
///
/// Waiting clients are woken in the order in which they came. (With tokio's `watch` the order would
/// depend on how many threads the process has had.)
pub(super) struct ClientPort {
    inbox: Mutex<Option<UnboundedSender<Arrival>>>,
    opened: Notify,
}

impl ClientPort {
    /// A closed port.
    pub(super) fn new() -> Self {
        ClientPort { inbox: Mutex::new(None), opened: Notify::new() }
    }

    /// Opens the port: calls go to this inbox.
    pub(super) fn open(&self, inbox: UnboundedSender<Arrival>) {
        *self.lock() = Some(inbox);
        self.opened.notify_waiters();
    }

    /// Closes the port: calls wait.
    pub(super) fn close(&self) {
        *self.lock() = None;
    }

    /// Waits until the port is open, and returns the node's inbox.
    pub(super) async fn opened(&self) -> UnboundedSender<Arrival> {
        loop {
            let opened = self.opened.notified();
            let inbox = self.lock().clone();
            match inbox {
                Some(inbox) => return inbox,
                None => opened.await,
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, Option<UnboundedSender<Arrival>>> {
        self.inbox.lock().expect("nobody panics while holding the lock")
    }

    /// Gives the node an input, if it is up.
    pub(super) fn offer(&self, arrival: Arrival) {
        if let Some(inbox) = &*self.lock() {
            let _ = inbox.send(arrival);
        }
    }

    /// Makes a call as soon as the node is up, and waits for its end. If the node crashes before it
    /// accepts the call, the client tries again. If it crashes afterwards, the outcome is unknown.
    pub(super) async fn call(&self, request: Request) -> Outcome<Held<Ret>> {
        loop {
            let inbox = self.opened().await;
            let (sender, mut answers) = mpsc::unbounded_channel();
            if inbox.send(Arrival::Call(request.clone(), sender)).is_ok()
                && let Some(outcome) = outcome(&mut answers).await
            {
                return outcome;
            }
            // The node is gone, whatever the reason. Until it opens the port again, the next round
            // must wait: clients that try again and again would hold up simulated time for ever.
            self.close_if(&inbox);
        }
    }

    /// Closes the port if calls still go to this inbox.
    fn close_if(&self, gone: &UnboundedSender<Arrival>) {
        self.lock().take_if(|inbox| inbox.same_channel(gone));
    }
}

/// Called with the outcome of each call.
pub(super) type OnOutcome = Arc<dyn Fn(CallId, &Outcome<Held<Ret>>) + Send + Sync>;

/// The random numbers of a client in a test. A client without them makes its calls at once, and its
/// workload takes the first value of each choice.
pub(super) struct Randomness {
    pub(super) think_times: ChaCha8Rng,
    pub(super) choices: ChaCha8Rng,
}

/// One of the scenario's clients.
pub(super) struct Client {
    pub(super) id: u16,
    /// The number of clients of the whole world.
    pub(super) clients: u16,
    pub(super) tables: Arc<Tables>,
    /// The port of each node that the client can reach.
    pub(super) ports: Vec<Option<Arc<ClientPort>>>,
    pub(super) on_outcome: OnOutcome,
    /// Where the client's names are kept, if it may be restarted.
    pub(super) names: Option<Arc<ProcessNames>>,
    pub(super) randomness: Option<Randomness>,
}

impl Client {
    /// Makes the calls of the workload. After an unknown outcome, the client continues as a new
    /// process. Returns `None` when the client is done, or the next node if it has no port to that.
    ///
    /// # Errors
    /// If a name can't be kept.
    pub(super) async fn run(self) -> io::Result<Option<NodeId>> {
        let Client { id: client, clients, tables, ports, on_outcome, names, randomness } = self;
        let mut process = names.as_ref().map_or(ProcessId(client), |names| names.first(client));
        let mut previous: Option<(Held<Op>, Outcome<Held<Ret>>)> = None;
        let (mut think_times, choices) = randomness.map(|it| (it.think_times, it.choices)).unzip();
        let chooser = choices.map(|rng| Chooser::new(Chance::Drawn(Box::new(rng))));
        let mut chooser = chooser.unwrap_or_default();
        for number in 0.. {
            if let Some(rng) = &mut think_times {
                sleep(between(rng, Duration::ZERO, UNIT * 4)).await;
            }
            let model = tables.current();
            let last = previous.take().map(|(op, outcome)| {
                (op.number_in(&model), outcome.map(|ret| ret.number_in(&model)))
            });
            let caller = Caller { client, process, number, last };
            let Some((node, op)) = model.choose_call(&caller, &mut chooser) else { break };
            let Some(port) = &ports[node.index()] else { return Ok(Some(node)) };
            if let Some(names) = &names {
                names.begin(process).await?;
            }
            let call = CallId { process, number };
            let op = Held { model, value: op };
            let drawn = std::mem::take(&mut chooser.choices);
            let outcome = port.call(Request::of_client(call, op.clone(), drawn)).await;
            on_outcome(call, &outcome);
            if matches!(outcome, Outcome::Unknown) {
                process.0 += clients;
            }
            previous = Some((op, outcome));
        }
        Ok(None)
    }
}
