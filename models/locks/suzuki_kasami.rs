//! Suzuki and Kasami's mutual exclusion: requests are broadcast, and the token's holder may enter.
//!
//! The source is <cite>Suzuki and Kasami, A Distributed Mutual Exclusion Algorithm (TOCS
//! 1985)</cite>, <https://doi.org/10.1145/6110.214406>. A node without the token broadcasts a
//! request with a sequence number. The token records how many requests of each node have been
//! served, so its holder can tell a new request from an outdated one. The token also carries the
//! queue of waiting nodes.
//!
//! Guarantees, if links neither lose nor duplicate messages, in any delivery order: mutual
//! exclusion and no starvation. An entry takes n messages, or none if the node has the token.
//!
//! Tolerates: reordering, delays, pauses.

use serde::{Deserialize, Serialize};

use models_parts::words::by_node;
use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::peers::{self, CHEAP, CONTENDS, GOES_ON, ONE, Op};

#[derive(Debug, PartialEq)]
pub enum Bug {
    ServesAgain,
    ForgetsRequests,
}

/// Mistakes that FIFO links hide.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum OrderBug {
    /// A node records the sequence number that it received last, and not the highest.
    LastNumber,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Token {
    /// `LN`: for each node, the sequence number of its last request that was served.
    served: Vec<u32>,
    queue: Vec<NodeId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Request(u32),
    /// PRIVILEGE: the token.
    #[doc(alias = "PRIVILEGE")]
    Token(Token),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SuzukiKasami {
    /// `RN`: for each node, the highest sequence number that was received from it.
    heard: Vec<u32>,
    token: Option<Token>,
    waiting: Option<CallId>,
    is_inside: bool,
}

impl Protocol for SuzukiKasami {
    types!(Msg = Msg, Op = Op, Ret = Op);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let heard = vec![0; ctx.nodes().len()];
        let token = (ctx.me.0 == 0).then(|| Token { served: heard.clone(), queue: Vec::new() });
        SuzukiKasami { heard, token, waiting: None, is_inside: false }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let me = ctx.me.index();
        match input {
            Call(call, Op::Acquire) => {
                self.waiting = Some(call);
                if self.token.is_none() {
                    self.heard[me] += 1;
                    ctx.broadcast(ctx.others(), Msg::Request(self.heard[me]));
                }
            }
            Call(call, Op::Release) => {
                self.is_inside = false;
                ctx.reply(call, Op::Release);
            }
            Recv(from, Msg::Request(_)) if self.is_inside && ctx.has(Bug::ForgetsRequests) => {
                ctx.mark(CONTENDS, from);
            }
            Recv(from, Msg::Request(number)) => {
                self.heard[from.index()] = number.max(self.heard[from.index()]);
                if ctx.has(OrderBug::LastNumber) {
                    self.heard[from.index()] = number;
                }
                match &mut self.token {
                    Some(_) if self.is_inside => ctx.mark(CONTENDS, from),
                    Some(token) if ctx.has(Bug::ServesAgain) => token.queue.push(from),
                    _ => {}
                }
            }
            Recv(_, Msg::Token(token)) => self.token = Some(token),
            Fired(()) | Cancel(_) => {}
        }
        let Some(token) = self.token.as_mut().filter(|_| !self.is_inside) else { return };
        token.served[me] = self.heard[me];
        if let Some(call) = self.waiting.take() {
            self.is_inside = true;
            return ctx.reply(call, Op::Acquire);
        }
        for node in ctx.others() {
            let waits = self.heard[node.index()] > token.served[node.index()];
            token.queue.extend((waits && !token.queue.contains(&node)).then_some(node));
        }
        if let Some(mut token) = self.token.take_if(|token| !token.queue.is_empty()) {
            ctx.send(token.queue.remove(0), Msg::Token(token));
        }
    }

    fn node_role(_: NodeId, _: &()) -> Option<&'static str> {
        Some("node")
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Request(sequence_number) => show!(REQUEST { sequence_number }),
            Msg::Token(token) => show!(PRIVILEGE { Q: token.queue, LN: by_node(&token.served) }),
        }
    }

    fn show_ret(ret: &Op) -> Shown {
        peers::show_result(ret)
    }

    fn show_state(node: &Self) -> Shown {
        let SuzukiKasami { heard, token, waiting, is_inside } = node;
        let have_privilege = token.is_some();
        show!(Node { RN: by_node(heard), waiting, in_critical_section: is_inside, have_privilege })
            .optional("Q", token.as_ref().map(|token| &token.queue))
            .optional("LN", token.as_ref().map(|token| by_node(&token.served)))
    }
}

pub fn scenarios() -> Vec<Scenario<SuzukiKasami>> {
    let numbered = peers::scenario::<SuzukiKasami>(|world| world.nodes)
        .named("suzuki-kasami/numbered")
        .about("Sequence numbers ensure that each request gets the token once.")
        .calls(4)
        .deployable();
    let alone = peers::scenario::<SuzukiKasami>(|_| 0)
        .named("suzuki-kasami/alone")
        .about("The node that has the token enters without a message.")
        .small(|world| world.clients(1).calls(4))
        .large(|world| world.clients(1))
        .needs("one client, at the node that has the token", |(), world| world.clients == 1)
        .covers([])
        .deployable();
    vec![
        numbered.clone(),
        numbered
            .breaks(Bug::ForgetsRequests, GOES_ON)
            .about("The holder forgets a request that arrives during its critical section."),
        numbered
            .breaks(Bug::ServesAgain, CHEAP)
            .about("A delayed request gets the token although it has already been served."),
        peers::lossy(&numbered),
        peers::duplicated(&numbered, ONE).about("The token is duplicated."),
        alone,
        numbered
            .breaks(OrderBug::LastNumber, GOES_ON)
            .about("An old request arrives after a new one, whose sequence number it overwrites."),
    ]
}
