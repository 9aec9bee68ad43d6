//! Fault injection for testing booking services. See `faults.proto`.
//!
//! Faults act between the gRPC layer and the shard, so they never alter a seat map's decision. With
//! no active fault, the cost per command is one atomic load.

mod rule;
mod token;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use actors::request::{Answer, AnswerSink};
use actors::seat_map::ReplyStatus;
use parking_lot::Mutex;
use proto::ids::ShardId;
use proto::pb::{self, Code, Problem};

pub(crate) use rule::ChangeLeaders;
use rule::Rule;
pub(crate) use token::Token;

use crate::wire::RoutedRef;

/// Maximum number of active faults.
pub(crate) const MAX_ACTIVE_FAULTS: usize = 64;

/// Maximum time that a unary call hangs when its reply is dropped.
pub(crate) const LOST_REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// The effect of a fault on one command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Injection {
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
    rules: Mutex<Rules>,
}

#[derive(Debug, Default)]
struct Rules {
    last_id: u64,
    list: Vec<Rule>,
}

impl Rules {
    fn remove_expired(&mut self) {
        let now = Instant::now();
        self.list.retain(|rule| rule.ends > now);
    }
}

impl Faults {
    /// Enables fault injection for callers that present `token`.
    pub(crate) fn enabled(token: Token) -> Self {
        Self { token: Some(token), ..Self::default() }
    }

    pub(crate) fn is_enabled(&self) -> bool {
        self.token.is_some()
    }

    /// Checks a caller's bearer token.
    pub(crate) fn authorize(&self, presented: Option<&str>) -> Result<(), Problem> {
        let denied = |why: &str| Err(Problem::new(Code::PermissionDenied, why));
        match (&self.token, presented) {
            (None, _) => denied("fault injection is disabled: [faults] is off"),
            (Some(_), None) => denied("the metadata `authorization: Bearer <token>` is missing"),
            (Some(token), Some(presented)) if !token.is(presented) => denied("the token is wrong"),
            _ => Ok(()),
        }
    }

    /// Validates and activates a fault, and returns it with its id.
    pub(crate) fn inject(&self, wire: pb::OrderFaultRequest) -> Result<pb::OrderedFault, Problem> {
        let mut rules = self.rules.lock();
        rules.remove_expired();
        if rules.list.len() >= MAX_ACTIVE_FAULTS {
            let why = format!("the limit of {MAX_ACTIVE_FAULTS} active faults is reached");
            return Err(Problem::new(Code::Overloaded, why));
        }
        let rule = Rule::read(rules.last_id + 1, wire)?;
        rules.last_id = rule.id;
        let fault = rule.to_wire();
        rules.list.push(rule);
        self.any.store(true, Ordering::Relaxed);
        Ok(fault)
    }

    /// Lists the active faults.
    pub(crate) fn list(&self) -> Vec<pb::OrderedFault> {
        let mut rules = self.rules.lock();
        rules.remove_expired();
        rules.list.iter().map(Rule::to_wire).collect()
    }

    /// Ends one fault, or all if `id` is 0. Returns the number ended.
    pub(crate) fn end(&self, id: u64) -> usize {
        let mut rules = self.rules.lock();
        rules.remove_expired();
        let before = rules.list.len();
        rules.list.retain(|rule| id != 0 && rule.id != id);
        self.any.store(!rules.list.is_empty(), Ordering::Relaxed);
        before - rules.list.len()
    }

    /// Returns the parameters of a leader-change fault while it is active.
    pub(crate) fn leaders_to_change(&self, id: u64) -> Option<ChangeLeaders> {
        let mut rules = self.rules.lock();
        rules.remove_expired();
        rules.list.iter().find(|rule| rule.id == id)?.change_leaders()
    }

    /// Counts a leadership transfer caused by a fault.
    pub(crate) fn count_transfer(&self, id: u64) {
        if let Some(rule) = self.rules.lock().list.iter_mut().find(|rule| rule.id == id) {
            rule.hits += 1;
        }
    }

    /// Returns the effect of the first rule that matches the command.
    #[inline]
    pub(crate) fn evaluate(&self, routed: &RoutedRef<'_>) -> Option<Injection> {
        if self.any.load(Ordering::Relaxed) { self.evaluate_rules(routed) } else { None }
    }

    #[cold]
    fn evaluate_rules(&self, routed: &RoutedRef<'_>) -> Option<Injection> {
        let mut rules = self.rules.lock();
        rules.remove_expired();
        self.any.store(!rules.list.is_empty(), Ordering::Relaxed);
        // Do not short-circuit: every rule tracks its buyer's holds.
        let effects: Vec<Option<Injection>> =
            rules.list.iter_mut().map(|rule| rule.evaluate(routed)).collect();
        let first = effects.iter().position(Option::is_some)?;
        rules.list[first].hits += 1;
        effects[first]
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
        self.later(move |sink| sink.answer(tag, answer));
    }

    fn answer_with_status(&self, tag: u32, answer: Answer, status: Box<ReplyStatus>) {
        self.later(move |sink| sink.answer_with_status(tag, answer, status));
    }
}

impl Late {
    fn later(&self, deliver: impl FnOnce(&dyn AnswerSink) + Send + 'static) {
        let sink = Arc::clone(&self.sink);
        let by = self.by;
        tokio::spawn(async move {
            tokio::time::sleep(by).await;
            deliver(&*sink);
        });
    }
}

/// Whether a leader-change fault applies to `shard`.
pub(crate) fn targets_shard(rule: &ChangeLeaders, shard: ShardId, shards: u32) -> bool {
    rule.trip.as_ref().is_none_or(|trip| proto::ring::shard_of(trip, shards) == shard)
}
