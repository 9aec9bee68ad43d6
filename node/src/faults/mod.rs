//! Fault injection for testing booking services. See `faults.proto`.
//!
//! Faults act between the gRPC layer and the shard, so they never alter a seat map's decision. With
//! no active fault, the cost per command is one atomic load.

mod order;
mod token;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use actors::ask::{Answer, AnswerSink};
use parking_lot::Mutex;
use proto::ids::ShardId;
use proto::pb::{self, Code, Problem};

pub(crate) use order::ChangeLeaders;
use order::Order;
pub(crate) use token::Token;

use crate::wire::Routed;

/// Maximum number of active faults.
pub(crate) const MAX_ORDERED_FAULTS: usize = 64;

/// Maximum time that a unary call hangs when its reply is dropped.
pub(crate) const LONGEST_SILENCE: Duration = Duration::from_secs(60);

/// The effect of a fault on one command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Met {
    /// The command is rejected without being executed.
    Overloaded,
    /// The reply is dropped.
    Lost,
    /// The reply is delayed.
    Late(Duration),
}

/// The faults of one node.
#[derive(Debug, Default)]
pub(crate) struct Faults {
    /// The required bearer token, or `None` if fault injection is disabled.
    token: Option<Token>,
    any: AtomicBool,
    orders: Mutex<Orders>,
}

#[derive(Debug, Default)]
struct Orders {
    last_id: u64,
    list: Vec<Order>,
}

impl Orders {
    fn forget_ended(&mut self) {
        let now = Instant::now();
        self.list.retain(|order| order.ends > now);
    }
}

impl Faults {
    /// Enables fault injection for callers that present `token`.
    pub(crate) fn on(token: Token) -> Self {
        Self { token: Some(token), ..Self::default() }
    }

    /// Checks a caller's bearer token.
    pub(crate) fn admit(&self, presented: Option<&str>) -> Result<(), Problem> {
        let denied = |why: &str| Err(Problem::new(Code::PermissionDenied, why));
        match (&self.token, presented) {
            (None, _) => denied("fault injection is disabled: [faults] is off"),
            (Some(_), None) => denied("the metadata `authorization: Bearer <token>` is missing"),
            (Some(token), Some(presented)) if !token.is(presented) => denied("the token is wrong"),
            _ => Ok(()),
        }
    }

    /// Validates and activates a fault, and returns it with its id.
    pub(crate) fn order(&self, wire: pb::OrderFaultRequest) -> Result<pb::OrderedFault, Problem> {
        let mut orders = self.orders.lock();
        orders.forget_ended();
        if orders.list.len() >= MAX_ORDERED_FAULTS {
            let why = format!("the limit of {MAX_ORDERED_FAULTS} active faults is reached");
            return Err(Problem::new(Code::Overloaded, why));
        }
        let order = Order::read(orders.last_id + 1, wire)?;
        orders.last_id = order.id;
        let shown = order.shown();
        orders.list.push(order);
        self.any.store(true, Ordering::Relaxed);
        Ok(shown)
    }

    /// Lists the active faults.
    pub(crate) fn list(&self) -> Vec<pb::OrderedFault> {
        let mut orders = self.orders.lock();
        orders.forget_ended();
        orders.list.iter().map(Order::shown).collect()
    }

    /// Ends one fault, or all if `id` is 0. Returns the number ended.
    pub(crate) fn end(&self, id: u64) -> usize {
        let mut orders = self.orders.lock();
        orders.forget_ended();
        let before = orders.list.len();
        orders.list.retain(|order| id != 0 && order.id != id);
        self.any.store(!orders.list.is_empty(), Ordering::Relaxed);
        before - orders.list.len()
    }

    /// Returns the parameters of a leader-change fault while it is active.
    pub(crate) fn leaders_to_change(&self, id: u64) -> Option<ChangeLeaders> {
        let mut orders = self.orders.lock();
        orders.forget_ended();
        orders.list.iter().find(|order| order.id == id)?.change_leaders()
    }

    /// Counts a leadership transfer caused by a fault.
    pub(crate) fn met_leader(&self, id: u64) {
        if let Some(order) = self.orders.lock().list.iter_mut().find(|order| order.id == id) {
            order.met += 1;
        }
    }

    /// Returns the effect of the first rule that matches the command.
    #[inline]
    pub(crate) fn meet(&self, routed: &Routed) -> Option<Met> {
        if self.any.load(Ordering::Relaxed) { self.look(routed) } else { None }
    }

    #[cold]
    fn look(&self, routed: &Routed) -> Option<Met> {
        let mut orders = self.orders.lock();
        orders.forget_ended();
        self.any.store(!orders.list.is_empty(), Ordering::Relaxed);
        // Do not short-circuit: every rule tracks its buyer's holds.
        let met: Vec<Option<Met>> =
            orders.list.iter_mut().map(|order| order.meet(routed)).collect();
        let first = met.iter().position(Option::is_some)?;
        orders.list[first].met += 1;
        met[first]
    }
}

/// The error for a command rejected by an injected overload.
pub(crate) fn overloaded() -> Problem {
    Problem {
        retry_after_ms: actors::limits::OVERLOAD_RETRY_MS,
        ..Problem::new(Code::Overloaded, "injected fault: the command was not executed")
    }
}

/// A sink that delays replies.
pub(crate) struct Late {
    pub(crate) sink: Arc<dyn AnswerSink>,
    pub(crate) by: Duration,
}

impl AnswerSink for Late {
    fn answer(&self, tag: u32, answer: Answer) {
        let (sink, by) = (Arc::clone(&self.sink), self.by);
        tokio::spawn(async move {
            tokio::time::sleep(by).await;
            sink.answer(tag, answer);
        });
    }
}

/// Whether a leader-change fault applies to `shard`.
pub(crate) fn is_meant(order: &ChangeLeaders, shard: ShardId, shards: u32) -> bool {
    order.trip.as_ref().is_none_or(|trip| proto::ring::shard_of(trip, shards) == shard)
}
