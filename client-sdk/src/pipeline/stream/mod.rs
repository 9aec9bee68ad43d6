//! The caller-facing side of a pipeline stream.

mod outgoing;
mod pending;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::Waker;
use std::time::Instant;

use parking_lot::Mutex;
use prost::DecodeError;
use proto::code::{Retry, meaning};
use proto::limits::MAX_REQUEST_BYTES;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{Code, Problem};
use proto::pipeline::fields::ROOM_BYTES;
use proto::pipeline::replies::{Answer, read_reply_into};
use proto::pipeline::{Envelope, Replies};
use tokio::sync::Notify;

use self::outgoing::Outgoing;
pub(crate) use self::pending::Pending;
use super::lanes::LaneQueue;
use super::slots::{Lost, Outcome, Slots, Waiter};
use super::throttle::{Answered, Throttle};
use super::wire::{Body, Sendable, put_command};
use crate::clock::{self, Deadline};
use crate::health::liveness::Liveness;

/// Limits how long the first command in a message waits for the last to be encoded.
const MAX_COMMANDS_PER_MESSAGE: usize = 1_024;

/// Size at which a new message starts. Several must fit in the HTTP/2 window.
const MAX_MESSAGE_BYTES: usize = 256 << 10;

/// Replies decoded per lock acquisition, sized to fit the L1 cache.
const REPLY_BATCH_SIZE: usize = 64;

/// The reason a stream rejected a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SubmitError {
    /// The window is full. Wait for capacity.
    Full,
    /// The node recently reported overload. Retry later.
    Throttled,
    /// The command is larger than a node accepts.
    TooLarge {
        /// Its size in bytes.
        bytes: usize,
    },
}

/// Maximum command size, leaving space for its envelope within the request limit.
const MAX_COMMAND_BYTES: usize = MAX_REQUEST_BYTES - 64;

/// Stream state shared between callers, which enqueue commands, and the driver task.
#[derive(Debug)]
pub(crate) struct Pipe {
    state: Mutex<State>,
    window: usize,
    /// Whether the throttle is active, readable without the lock.
    throttling: AtomicBool,
    /// Wakes callers waiting for window capacity.
    room: Notify,
    /// The number of such callers.
    waiting: AtomicUsize,
    /// Wakes the driver when a disconnected stream gets a command.
    pub(super) work: Notify,
    pub(crate) liveness: Liveness,
    /// Set once another stream has replaced this one. It closes when its commands have ended.
    retired: AtomicBool,
}

#[derive(Debug)]
struct State {
    slots: Slots,
    throttle: Throttle,
    /// Unsent messages, oldest first. Commands are appended to the last one.
    messages: VecDeque<Message>,
    /// Size of the last message sent, used to preallocate the next.
    usual_bytes: usize,
    /// The transport's waker, while it waits for a message.
    sender: Option<Waker>,
    /// Incremented on each connect and disconnect, to invalidate older [`Outgoing`] streams.
    epoch: u64,
    /// Whether the current connection has taken any message.
    sent: bool,
    closed: bool,
}

#[derive(Debug)]
struct Message {
    bytes: Vec<u8>,
    commands: usize,
}

/// The submitter of a command.
enum Caller<'a> {
    /// A future, with the time at which it is overdue.
    Task(Instant),
    /// A lane, with its index hint and the command's token.
    Lane { lane: &'a Arc<LaneQueue>, index: &'a mut u32, token: u64 },
}

impl Pipe {
    /// A stream with room for `window` commands in flight.
    pub(crate) fn new(window: usize) -> Self {
        let state = State {
            slots: Slots::default(),
            throttle: Throttle::new(clock::now()),
            messages: VecDeque::new(),
            usual_bytes: 0,
            sender: None,
            epoch: 0,
            sent: false,
            closed: false,
        };
        Self {
            state: Mutex::new(state),
            window,
            throttling: AtomicBool::new(false),
            room: Notify::new(),
            waiting: AtomicUsize::new(0),
            work: Notify::new(),
            liveness: Liveness::default(),
            retired: AtomicBool::new(false),
        }
    }

    /// Enqueues a command unless the window is full.
    pub(crate) fn submit(
        self: &Arc<Self>,
        command: Sendable<'_>,
        overdue_at: Instant,
        deadline: Deadline,
    ) -> Result<Pending, SubmitError> {
        let tag = self.put(command, Caller::Task(overdue_at), deadline)?;
        Ok(Pending::new(self.clone(), tag))
    }

    /// Like [`Self::submit`], but delivers the reply to a lane. `index` caches the lane's index
    /// between calls and may start with any value.
    pub(crate) fn submit_to_lane(
        &self,
        command: Sendable<'_>,
        deadline: Deadline,
        lane: &Arc<LaneQueue>,
        index: &mut u32,
        token: u64,
    ) -> Result<(), SubmitError> {
        self.put(command, Caller::Lane { lane, index, token }, deadline).map(drop)
    }

    fn put(
        &self,
        command: Sendable<'_>,
        caller: Caller<'_>,
        deadline: Deadline,
    ) -> Result<u32, SubmitError> {
        // Only new holds are throttled. Retries resolve unknown outcomes, and most other commands
        // finish a hold.
        let resent = command.sent_before;
        let new = !resent && command.is_hold();
        if new && self.throttling.load(Ordering::Relaxed) && !self.offer() {
            return Err(SubmitError::Throttled);
        }
        let envelope = Envelope { tag: 0, timeout_ms: deadline.timeout_ms, resent };
        command.with_body(|body| {
            if body.max_bytes() > MAX_COMMAND_BYTES {
                return Err(SubmitError::TooLarge { bytes: body.max_bytes() });
            }
            let (tag, sender, idle) = self.append(body, envelope, caller, deadline.at)?;
            match sender {
                Some(sender) => sender.wake(),
                None if idle => self.work.notify_one(),
                None => {}
            }
            Ok(tag)
        })
    }

    /// Asks the active throttle whether a new hold may be sent.
    fn offer(&self) -> bool {
        let mut state = self.state.lock();
        let in_flight = state.slots.in_flight();
        let passes = state.throttle.offer(clock::now(), in_flight);
        self.throttling.store(state.throttle.is_engaged(), Ordering::Relaxed);
        passes
    }

    fn append(
        &self,
        body: Body<'_>,
        envelope: Envelope,
        caller: Caller<'_>,
        deadline: Instant,
    ) -> Result<(u32, Option<Waker>, bool), SubmitError> {
        let mut state = self.state.lock();
        // A retired stream may have closed since the caller picked it. The caller then picks again.
        if state.closed || !state.slots.has_room(self.window) {
            return Err(SubmitError::Full);
        }
        let (waiter, deadline) = match caller {
            Caller::Task(overdue_at) => (Waiter::Reminded(None, deadline), overdue_at),
            Caller::Lane { lane, index, token } => {
                *index = state.slots.lanes.register(lane, *index);
                (Waiter::Lane(*index, token), deadline)
            }
        };
        let tag = state.slots.take(waiter, deadline).expect("there is room");
        let idle = state.messages.is_empty();
        let fits = |message: &Message| {
            message.commands < MAX_COMMANDS_PER_MESSAGE
                && message.bytes.len() + body.max_bytes() < MAX_MESSAGE_BYTES
        };
        if !state.messages.back().is_some_and(fits) {
            let bytes = Vec::with_capacity((state.usual_bytes + ROOM_BYTES).next_power_of_two());
            state.messages.push_back(Message { bytes, commands: 0 });
        }
        let message = state.messages.back_mut().expect("one was pushed if there was none");
        put_command(Envelope { tag, ..envelope }, body, &mut message.bytes);
        message.commands += 1;
        Ok((tag, state.sender.take(), idle))
    }

    /// Waits until the window may have room.
    pub(crate) async fn room(&self) {
        self.waiting.fetch_add(1, Ordering::SeqCst);
        let _leave = WaiterGuard(&self.waiting);
        let notified = self.room.notified();
        tokio::pin!(notified);
        notified.as_mut().enable();
        let full = !self.state.lock().slots.has_room(self.window);
        if full && !self.is_retired() {
            notified.await;
        }
    }

    /// Delivers all replies in a message, then wakes their callers.
    ///
    /// # Errors
    /// Fails if a reply is malformed. The other replies are still delivered.
    pub(super) fn deliver(
        &self,
        replies: Replies,
        wake: &mut Vec<Waker>,
    ) -> Result<(), DecodeError> {
        self.liveness.heard();
        let mut read = [const { (0, None) }; REPLY_BATCH_SIZE];
        let mut count = 0;
        let mut done = Ok(());
        for reply in replies.pieces() {
            let (tag, answer) = &mut read[count % REPLY_BATCH_SIZE];
            match reply.and_then(|reply| read_reply_into(reply, answer)) {
                Ok(its) => *tag = its,
                Err(error) => {
                    done = Err(error);
                    continue;
                }
            }
            count += 1;
            if count % REPLY_BATCH_SIZE == 0 {
                self.complete_batch(&mut read, wake);
            }
        }
        if count % REPLY_BATCH_SIZE > 0 {
            self.complete_batch(&mut read[..count % REPLY_BATCH_SIZE], wake);
        }
        self.wake_all(count, wake);
        done
    }

    /// Completes a batch of commands, updates the throttle and collects the wakers.
    fn complete_batch(&self, replies: &mut [(u32, Option<Answer>)], wake: &mut Vec<Waker>) {
        let mut answered = Answered::default();
        let mut refused = 0;
        let mut state = self.state.lock();
        for (tag, answer) in replies {
            let (is_hold, is_done) = match &*answer {
                Some(Answer::Taken(_) | Answer::Reply(Reply::Held(_))) => (true, true),
                Some(Answer::Reply(Reply::Problem(problem))) => {
                    // A node sheds reads long before holds.
                    let is_read = matches!(&*problem.field, "get_hold" | "enquire");
                    refused += u64::from(problem.code() == Code::Overloaded && !is_read);
                    let is_done = meaning(problem.code()).retry != Retry::SameId;
                    (is_done, is_done)
                }
                _ => (false, true),
            };
            answered.holds += u64::from(is_hold);
            answered.all += u64::from(is_done);
            // An empty reply has a type that this client version does not know.
            state.slots.complete(*tag, || answer.take().ok_or(Lost::Broken), wake);
        }
        state.slots.lanes.flush(wake);
        let in_flight = state.slots.in_flight();
        state.throttle.record(clock::now(), answered, refused, in_flight);
        self.throttling.store(state.throttle.is_engaged(), Ordering::Relaxed);
    }

    /// Fails the commands whose deadline has passed and returns their count.
    pub(super) fn sweep(&self, now: Instant, wake: &mut Vec<Waker>) -> usize {
        let overdue = self.state.lock().slots.sweep(now, wake);
        self.wake_all(overdue, wake);
        overdue
    }

    /// Starts a new epoch and returns the request stream for the transport.
    pub(super) fn open(self: &Arc<Self>) -> Outgoing {
        let mut state = self.state.lock();
        state.epoch += 1;
        state.sent = false;
        state.sender = None;
        Outgoing::new(self.clone(), state.epoch)
    }

    /// Ends the current epoch and fails every in-flight command.
    pub(super) fn fail(&self, wake: &mut Vec<Waker>) {
        self.end_epoch(Err, wake);
    }

    /// Like [`Self::fail`], for a stream that the node rejected without reading any command.
    pub(super) fn reject(&self, problem: &Problem, wake: &mut Vec<Waker>) {
        self.end_epoch(|_| Ok(Reply::Problem(problem.clone().into()).into()), wake);
    }

    fn end_epoch(&self, outcome: impl Fn(Lost) -> Outcome, wake: &mut Vec<Waker>) {
        let mut state = self.state.lock();
        state.epoch += 1;
        state.messages.clear();
        let sender = state.sender.take();
        let lost = if state.sent { Lost::Broken } else { Lost::NotSent };
        let failed = state.slots.in_flight();
        state.slots.fail_all(|| outcome(lost), wake);
        drop(state);
        wake.extend(sender);
        self.wake_all(failed, wake);
    }

    /// Whether any command is in flight.
    pub(super) fn has_work(&self) -> bool {
        self.state.lock().slots.in_flight() > 0
    }

    /// Whether the window has room and fewer than `commands` are in flight.
    pub(crate) fn has_fewer_than(&self, commands: usize) -> bool {
        self.state.lock().slots.has_room(commands.min(self.window))
    }

    /// Closes the stream permanently.
    pub(crate) fn close(&self) {
        self.state.lock().closed = true;
        self.work.notify_one();
    }

    /// Closes the stream once no command is in flight.
    pub(crate) fn retire(&self) {
        self.retired.store(true, Ordering::Relaxed);
        self.work.notify_one();
        self.room.notify_waiters();
    }

    pub(crate) fn is_retired(&self) -> bool {
        self.retired.load(Ordering::Relaxed)
    }

    pub(super) fn is_closed(&self) -> bool {
        let mut state = self.state.lock();
        state.closed |= self.is_retired() && state.slots.in_flight() == 0;
        state.closed
    }

    /// Called when a result is collected. Matters only if slots ran out before the window did.
    fn slot_freed(&self) {
        if self.waiting.load(Ordering::SeqCst) > 0 {
            self.room.notify_one();
        }
    }

    fn wake_all(&self, freed: usize, wake: &mut Vec<Waker>) {
        wake.drain(..).for_each(Waker::wake);
        for _ in 0..freed.min(self.waiting.load(Ordering::SeqCst)) {
            self.room.notify_one();
        }
    }
}

/// Decrements the waiter count on drop.
struct WaiterGuard<'a>(&'a AtomicUsize);

impl Drop for WaiterGuard<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::FutureExt as _;
    use futures::StreamExt as _;
    use prost::Message as _;
    use proto::pb::pipeline_command::Command;
    use proto::pb::{self, HoldRequest, PipelineRequest};

    use super::*;

    fn hold(pipe: &Arc<Pipe>) -> Pending {
        let now = clock::now();
        let deadline = Deadline::new(now + Duration::from_secs(5), now);
        let command = Command::Hold(HoldRequest::default());
        pipe.submit(Sendable::from(&command), deadline.at, deadline).expect("there is room")
    }

    #[test]
    fn concurrent_commands_are_batched_and_a_single_one_is_not_delayed() {
        let pipe = Arc::new(Pipe::new(8));
        let mut outgoing = pipe.open();
        let mut take = || {
            outgoing.next().now_or_never().flatten().map(|message| {
                PipelineRequest::decode(&*message).expect("a request").commands.len()
            })
        };
        let submit = || hold(&pipe);
        assert_eq!(take(), None);
        let _alone = submit();
        assert_eq!(take(), Some(1));
        assert_eq!(take(), None);
        let _first = submit();
        assert_eq!(take(), None, "others may follow");
        let _second = submit();
        assert_eq!(take(), Some(2));
        assert_eq!(take(), None);
    }

    /// Spans several decode batches and includes a malformed reply, and a reply of unknown type
    /// that reuses the buffer entry of an undelivered one.
    #[test]
    fn each_reply_reaches_its_caller() {
        let pipe = Arc::new(Pipe::new(256));
        let waiting: Vec<Pending> = (0..2 * REPLY_BATCH_SIZE + 3).map(|_| hold(&pipe)).collect();
        let held = |fence| Some(Reply::Held(pb::HoldResponse { fence, ..Default::default() }));
        let of = |n: u64| held(n).filter(|_| n != REPLY_BATCH_SIZE as u64 - 1);
        let replies = (0..).zip(&waiting).map(|(n, one)| (one.tag.unwrap(), of(n)));
        let replies = std::iter::once((u32::MAX, held(7))).chain(replies);
        let replies: Replies =
            replies.map(|(tag, reply)| pb::PipelineReply { tag, reply }).collect();
        let message = bytes::Bytes::from([&[0x0a, 1, 0xff], replies.as_bytes()].concat());
        assert!(pipe.deliver(message.into(), &mut Vec::new()).is_err());
        for (n, one) in (0..).zip(waiting) {
            let outcome = one.now_or_never().expect("it is answered");
            assert_eq!(outcome.map(Answer::into_reply), of(n).ok_or(Lost::Broken));
        }
    }
}
