//! Bounds the memory of the calls in progress: their requests, their replies and the work between.
//!
//! Each call has a [`Charge`], an estimate of its memory. It grows before the memory is used where
//! the size is known, and otherwise as soon as a reply is built. A call whose charge does not fit
//! gets `OVERLOADED`, before any of it is executed. No call waits while it holds memory.
//!
//! | Charge | Such as | Counts towards |
//! |---|---|---|
//! | Up to 16 KiB | A hold, a confirm, a lookup | Nothing. The shards' queues bound their number |
//! | Up to 1 MiB | The seat map of a train | A quarter of the budget |
//! | More | Opening a stadium, or reading its seats | The rest of the budget |
//!
//! So larger calls never take the room of smaller ones. A call is charged for at most half of the
//! room of the large calls, so the largest one that the limits allow runs under any budget.
//!
//! Example: with a budget of 160 MiB, 64 callers open a stadium each. Two are charged 60 MiB and
//! run. The others are refused before their layouts have been read, and retry. Holds go on.

mod layer;
mod request;
mod response;

use std::sync::Arc;
use std::time::Duration;

use actors::request::{Answer, AnswerSink};
use actors::seat_map::ReplyStatus;
use parking_lot::Mutex;
use proto::codec::shape::Shape;
use proto::pb::{self, Code, Problem};
use tokio::time::Instant;

pub(crate) use self::layer::{CallMemoryLayer, PipelineMessages};
pub(crate) use self::request::Undecoded;
pub(crate) use self::response::{own_encoding, stream_response};
use crate::share::{Pool, Taken};

const MAX_UNCOUNTED_BYTES: usize = 16 << 10;

const MAX_ORDINARY_BYTES: usize = 1 << 20;

/// The largest charge: a layout file of the largest size, and the layout that is read from it.
const MAX_CHARGE_BYTES: usize = 128 << 20;

/// A message exists as received and as decoded, each with a copy, and then as a command and in the
/// log. A reply's strings and fields take about as much more than their encoding.
const COPIES_OF_MESSAGE: usize = 6;

/// A request's lists are decoded with spare capacity, and copied for each attempt.
const COPIES_OF_LISTS: usize = 3;

/// A seat in a decoded layout or in a reply, with its name.
pub(crate) const SEAT_BYTES: usize = 192;

/// Large calls take far longer than a queue of holds needs to drain.
const RETRY_AFTER_MS: u64 = 250;

/// For how long the node reports the budget as full after it has shed a call.
const REPORT_FOR: Duration = Duration::from_mins(1);

tokio::task_local! {
    static CHARGE: Charge;
}

/// The budget of a node's calls. Cheap to clone.
#[derive(Clone)]
pub(crate) struct CallMemory(Arc<Budget>);

struct Budget {
    node: u64,
    limit_bytes: usize,
    ordinary: Pool,
    large: Pool,
    /// The number of calls that were shed, and the time of the last.
    shed: Mutex<(u64, Option<Instant>)>,
}

impl CallMemory {
    pub(crate) fn new(node: u64, limit_bytes: usize) -> Self {
        Self(Arc::new(Budget {
            node,
            limit_bytes,
            ordinary: Pool::default(),
            large: Pool::default(),
            shed: Mutex::default(),
        }))
    }

    /// An empty charge.
    pub(crate) fn charge(&self) -> Charge {
        Charge(Arc::new(Account { memory: self.clone(), state: Mutex::default() }))
    }

    pub(crate) fn limit_bytes(&self) -> usize {
        self.0.limit_bytes
    }

    pub(crate) fn used_bytes(&self) -> usize {
        self.0.ordinary.used() + self.0.large.used()
    }

    pub(crate) fn shed_calls(&self) -> u64 {
        self.0.shed.lock().0
    }

    /// The use changes within milliseconds, so a status would rarely see a full budget.
    pub(crate) fn resource_use(&self) -> pb::ResourceUse {
        let has_shed = self.0.shed.lock().1.is_some_and(|at| at.elapsed() < REPORT_FOR);
        pb::ResourceUse {
            resource: pb::Resource::CallMemory.into(),
            used: if has_shed { self.limit_bytes() } else { self.used_bytes() } as u64,
            limit: self.limit_bytes() as u64,
            ..Default::default()
        }
    }

    /// The pool of a call of this size, its capacity, and the amount that the call takes of it.
    fn room_for(&self, bytes: usize) -> (&Pool, usize, usize) {
        let quarter = self.0.limit_bytes / 4;
        let (pool, capacity) = if bytes <= MAX_ORDINARY_BYTES {
            (&self.0.ordinary, quarter)
        } else {
            (&self.0.large, self.0.limit_bytes - quarter)
        };
        (pool, capacity, bytes.min(MAX_CHARGE_BYTES).min(capacity / 2))
    }

    fn shed(&self) -> Problem {
        let mut shed = self.0.shed.lock();
        *shed = (shed.0 + 1, Some(Instant::now()));
        let node = self.0.node;
        let message = format!("large requests and replies fill memory.calls_mib of node {node}");
        Problem { retry_after_ms: RETRY_AFTER_MS, ..Problem::new(Code::Overloaded, message) }
    }
}

/// The memory of one call. It is returned when the last clone is dropped.
#[derive(Clone)]
pub(crate) struct Charge(Arc<Account>);

struct Account {
    memory: CallMemory,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    tenant: Option<String>,
    bytes: usize,
    taken: Option<Taken>,
}

impl Charge {
    /// The charge of the call that is being handled. A handler passes it to other tasks itself.
    pub(crate) fn current() -> Option<Self> {
        CHARGE.try_with(Self::clone).ok()
    }

    /// Runs `work` with this as the [current](Self::current) charge.
    pub(crate) fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        CHARGE.scope(self, work)
    }

    /// Like [`Self::scope`], on a blocking thread.
    pub(crate) fn sync_scope<T>(self, work: impl FnOnce() -> T) -> T {
        CHARGE.sync_scope(self, work)
    }

    /// An empty charge of the same caller, for a message of a stream.
    pub(crate) fn another(&self) -> Self {
        let other = self.0.memory.charge();
        other.0.state.lock().tenant.clone_from(&self.0.state.lock().tenant);
        other
    }

    /// Counts the call towards a tenant's share.
    pub(crate) fn set_tenant(&self, tenant: &str) {
        self.0.state.lock().tenant = Some(tenant.to_owned());
    }

    pub(crate) fn add(&self, bytes: usize) -> Result<(), Problem> {
        let mut state = self.0.state.lock();
        let total = state.bytes + bytes;
        self.resize(&mut state, total)
    }

    /// Like [`Self::add`], for one of many replies. Their sum has no other limit.
    pub(crate) fn add_part(&self, bytes: usize) -> Result<(), Problem> {
        if self.bytes() + bytes > MAX_CHARGE_BYTES {
            return Err(self.0.memory.shed());
        }
        self.add(bytes)
    }

    /// Adds a reply that has been built, and is yet to be encoded.
    pub(crate) fn add_reply(&self, reply: &impl prost::Message) -> Result<(), Problem> {
        self.add(reply.encoded_len() * COPIES_OF_MESSAGE)
    }

    /// Keeps a command charged until its shard has answered it, even if its caller has left.
    pub(crate) fn until_answered(&self, sink: Arc<dyn AnswerSink>) -> Arc<dyn AnswerSink> {
        if self.bytes() <= MAX_UNCOUNTED_BYTES {
            return sink;
        }
        Arc::new(ChargedSink { sink, _charge: self.clone() })
    }

    fn bytes(&self) -> usize {
        self.0.state.lock().bytes
    }

    fn set(&self, bytes: usize) -> Result<(), Problem> {
        self.resize(&mut self.0.state.lock(), bytes)
    }

    /// Fails only for a larger size, and then changes nothing.
    fn resize(&self, state: &mut State, bytes: usize) -> Result<(), Problem> {
        let memory = &self.0.memory;
        let (pool, capacity, amount) = memory.room_for(bytes);
        let fits = match &mut state.taken {
            _ if bytes <= MAX_UNCOUNTED_BYTES => {
                state.taken = None;
                true
            }
            // A charge that shrinks stays in its pool, because the other one may be full.
            Some(taken) if bytes <= state.bytes => {
                taken.resize(capacity, bytes.min(taken.amount()))
            }
            Some(taken) if taken.is_from(pool) => taken.resize(capacity, amount),
            _ => {
                let taken = pool.take(capacity, state.tenant.clone(), amount);
                taken.map(|taken| state.taken = Some(taken)).is_some()
            }
        };
        if !fits {
            return Err(memory.shed());
        }
        state.bytes = bytes;
        Ok(())
    }
}

/// Adds to the charge of the current call, if there is one.
pub(crate) fn reserve(bytes: usize) -> Result<(), Problem> {
    CHARGE.try_with(|charge| charge.add(bytes)).unwrap_or(Ok(()))
}

/// The memory that a request message takes until its call ends.
pub(crate) fn request_bytes(shape: &'static Shape, message: &[u8]) -> usize {
    message.len() * COPIES_OF_MESSAGE + shape.list_bytes(message) * COPIES_OF_LISTS
}

struct ChargedSink {
    sink: Arc<dyn AnswerSink>,
    _charge: Charge,
}

impl AnswerSink for ChargedSink {
    fn proposed(&self, commands: usize) {
        self.sink.proposed(commands);
    }

    fn answer(&self, tag: u32, answer: Answer) {
        self.sink.answer(tag, answer);
    }

    fn answer_with_status(&self, tag: u32, answer: Answer, status: Box<ReplyStatus>) {
        self.sink.answer_with_status(tag, answer, status);
    }
}

#[cfg(test)]
mod tests;
