//! One pipeline stream as its callers see it.

use std::collections::VecDeque;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use futures::Stream;
use parking_lot::Mutex;
use prost::DecodeError;
use proto::code::{Retry, meaning};
use proto::fields::ROOM_BYTES;
use proto::limits::MAX_REQUEST_BYTES;
use proto::pb::Code;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pipeline::{Addition, Replies};
use proto::replies::{Answer, read_reply_into};
use tokio::sync::Notify;

use super::lanes::LaneQueue;
use super::slots::{Lost, Outcome, Slots, Waiter};
use super::throttle::{Answered, Throttle};
use super::wire::{Body, Sendable, put_command};
use crate::clock::Deadline;

/// Commands in one message: more would make the first of them wait for the encoding of the last.
const MAX_COMMANDS_PER_MESSAGE: usize = 1_024;

/// A message that has reached this size is closed, in bytes: HTTP/2 windows must hold several.
const MAX_MESSAGE_BYTES: usize = 256 << 10;

/// Replies that are read before the stream is locked for them: they fit the first-level cache.
const REPLIES_AT_A_TIME: usize = 64;

/// Why a stream did not take a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NotTaken {
    /// As many commands are in flight as may be: wait for room.
    Full,
    /// The node has refused such commands for overload of late: try again later.
    HeldBack,
    /// The command is larger than a node accepts.
    TooLarge {
        /// Its size in bytes.
        bytes: usize,
    },
}

/// Largest command, in bytes: with its tag it fits into a message that a node accepts.
const MAX_COMMAND_BYTES: usize = MAX_REQUEST_BYTES - 64;

/// The shared side of one stream: callers put commands in, the driver sends them and hands answers out.
#[derive(Debug)]
pub(crate) struct Pipe {
    state: Mutex<State>,
    window: usize,
    /// Whether some holds are held back.
    holds_back: AtomicBool,
    /// Wakes those who wait for room in the window.
    room: Notify,
    /// How many wait for room.
    waiting: AtomicUsize,
    /// Wakes the driver when the first command comes to a stream that is not open.
    pub(super) work: Notify,
}

#[derive(Debug)]
struct State {
    slots: Slots,
    throttle: Throttle,
    /// Messages that wait to be sent, oldest first; commands are added to the last.
    messages: VecDeque<Message>,
    /// Bytes of the last one that was sent: a new one has room for as many.
    usual_bytes: usize,
    /// The transport, when it has asked for a message and there was none.
    sender: Option<Waker>,
    /// The present opening of the stream; a sender of an earlier one gets nothing.
    opening: u64,
    /// Whether the present opening has taken a message.
    sent: bool,
    closed: bool,
}

#[derive(Debug)]
struct Message {
    bytes: Vec<u8>,
    commands: usize,
}

/// Who asks.
enum Asker<'a> {
    /// A future.
    Task,
    /// A lane, with its number for the command.
    Lane { lane: &'a Arc<LaneQueue>, place: &'a mut u32, token: u64 },
}

impl Pipe {
    /// A stream with room for `window` commands in flight.
    pub(crate) fn new(window: usize) -> Self {
        let state = State {
            slots: Slots::default(),
            throttle: Throttle::new(Instant::now()),
            messages: VecDeque::new(),
            usual_bytes: 0,
            sender: None,
            opening: 0,
            sent: false,
            closed: false,
        };
        Self {
            state: Mutex::new(state),
            window,
            holds_back: AtomicBool::new(false),
            room: Notify::new(),
            waiting: AtomicUsize::new(0),
            work: Notify::new(),
        }
    }

    /// Gives a command to the stream, if the window has room; `resent`: it has been sent before.
    pub(crate) fn submit(
        self: &Arc<Self>,
        command: &Command,
        resent: bool,
        deadline: Instant,
    ) -> Result<Pending, NotTaken> {
        let command = Sendable::from(command).sent_before(resent);
        let tag = self.put(command, Asker::Task, Deadline::new(deadline, Instant::now()))?;
        Ok(Pending { pipe: self.clone(), tag: Some(tag) })
    }

    /// Gives a command to the stream whose answer goes to a lane, if the window has room. `place` is what the stream said
    /// when the lane asked last, or any number.
    pub(crate) fn submit_to_lane(
        &self,
        command: Sendable<'_>,
        deadline: Deadline,
        lane: &Arc<LaneQueue>,
        place: &mut u32,
        token: u64,
    ) -> Result<(), NotTaken> {
        self.put(command, Asker::Lane { lane, place, token }, deadline).map(drop)
    }

    fn put(
        &self,
        command: Sendable<'_>,
        asker: Asker<'_>,
        deadline: Deadline,
    ) -> Result<u32, NotTaken> {
        // What may have been carried out before wants to know, and what is no hold ends one.
        let resent = command.sent_before;
        let new = !resent && command.is_hold();
        if new && self.holds_back.load(Ordering::Relaxed) && !self.offer() {
            return Err(NotTaken::HeldBack);
        }
        let added = Addition { tag: 0, timeout_ms: deadline.timeout_ms, resent };
        command.with_body(|body| {
            if body.max_bytes() > MAX_COMMAND_BYTES {
                return Err(NotTaken::TooLarge { bytes: body.max_bytes() });
            }
            let (tag, sender, idle) = self.append(body, added, asker, deadline.at)?;
            match sender {
                Some(sender) => sender.wake(),
                None if idle => self.work.notify_one(),
                None => {}
            }
            Ok(tag)
        })
    }

    /// Whether a new hold may be sent, while some are held back.
    fn offer(&self) -> bool {
        let mut state = self.state.lock();
        let under_way = state.slots.in_flight();
        let passes = state.throttle.offer(Instant::now(), under_way);
        self.holds_back.store(state.throttle.is_engaged(), Ordering::Relaxed);
        passes
    }

    fn append(
        &self,
        body: Body<'_>,
        added: Addition,
        asker: Asker<'_>,
        deadline: Instant,
    ) -> Result<(u32, Option<Waker>, bool), NotTaken> {
        let mut state = self.state.lock();
        if !state.slots.has_room(self.window) {
            return Err(NotTaken::Full);
        }
        let waiter = match asker {
            Asker::Task => Waiter::Task(None),
            Asker::Lane { lane, place, token } => {
                *place = state.slots.lanes.ask(lane, *place);
                Waiter::Lane(*place, token)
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
        put_command(Addition { tag, ..added }, body, &mut message.bytes);
        message.commands += 1;
        Ok((tag, state.sender.take(), idle))
    }

    /// Waits until the window may have room.
    pub(crate) async fn room(&self) {
        self.waiting.fetch_add(1, Ordering::SeqCst);
        let _leave = Leave(&self.waiting);
        let notified = self.room.notified();
        tokio::pin!(notified);
        notified.as_mut().enable();
        let full = !self.state.lock().slots.has_room(self.window);
        if full {
            notified.await;
        }
    }

    /// Hands the replies of one message to those who wait, who wake when all are there.
    ///
    /// # Errors
    /// When one cannot be read: all others are handed out.
    pub(super) fn deliver(
        &self,
        replies: Replies,
        wake: &mut Vec<Waker>,
    ) -> Result<(), DecodeError> {
        let mut read = [const { (0, None) }; REPLIES_AT_A_TIME];
        let (mut count, mut done) = (0, Ok(()));
        for reply in replies.pieces() {
            let (tag, answer) = &mut read[count % REPLIES_AT_A_TIME];
            match reply.and_then(|reply| read_reply_into(reply, answer)) {
                Ok(its) => *tag = its,
                Err(error) => {
                    done = Err(error);
                    continue;
                }
            }
            count += 1;
            if count % REPLIES_AT_A_TIME == 0 {
                self.hand_out(&mut read, wake);
            }
        }
        if count % REPLIES_AT_A_TIME > 0 {
            self.hand_out(&mut read[..count % REPLIES_AT_A_TIME], wake);
        }
        self.wake_all(count, wake);
        done
    }

    /// Hands replies to those who wait, and adds whom to wake.
    fn hand_out(&self, replies: &mut [(u32, Option<Answer>)], wake: &mut Vec<Waker>) {
        let (mut answered, mut refused) = (Answered::default(), 0);
        let mut state = self.state.lock();
        for (tag, answer) in replies {
            let (is_hold, is_done) = match &*answer {
                Some(Answer::Taken(_) | Answer::Reply(Reply::Held(_))) => (true, true),
                Some(Answer::Reply(Reply::Problem(problem))) => {
                    refused += u64::from(problem.code() == Code::Overloaded);
                    let is_done = meaning(problem.code()).retry != Retry::SameId;
                    (is_done, is_done)
                }
                _ => (false, true),
            };
            answered.holds += u64::from(is_hold);
            answered.all += u64::from(is_done);
            // A reply without content is of a newer kind than this client knows.
            state.slots.complete(*tag, || answer.take().ok_or(Lost::Broken), wake);
        }
        state.slots.lanes.hand_over(wake);
        let under_way = state.slots.in_flight();
        state.throttle.note(Instant::now(), answered, refused, under_way);
        self.holds_back.store(state.throttle.is_engaged(), Ordering::Relaxed);
    }

    /// Times out what has waited too long; returns how many commands that were.
    pub(super) fn sweep(&self, now: Instant, wake: &mut Vec<Waker>) -> usize {
        let overdue = self.state.lock().slots.sweep(now, wake);
        self.wake_all(overdue, wake);
        overdue
    }

    /// Begins a new opening of the stream: what the transport will ask for messages.
    pub(super) fn open(self: &Arc<Self>) -> Outgoing {
        let mut state = self.state.lock();
        state.opening += 1;
        state.sent = false;
        state.sender = None;
        Outgoing { pipe: self.clone(), opening: state.opening, gathered: false }
    }

    /// Ends the present opening: nobody's answer will come any more.
    pub(super) fn fail(&self, wake: &mut Vec<Waker>) {
        let mut state = self.state.lock();
        state.opening += 1;
        state.messages.clear();
        let sender = state.sender.take();
        let lost = if state.sent { Lost::Broken } else { Lost::NotSent };
        let failed = state.slots.in_flight();
        state.slots.fail_all(lost, wake);
        drop(state);
        wake.extend(sender);
        self.wake_all(failed, wake);
    }

    /// Whether a command waits for its answer.
    pub(super) fn has_work(&self) -> bool {
        self.state.lock().slots.in_flight() > 0
    }

    /// Ends the stream for good.
    pub(crate) fn close(&self) {
        self.state.lock().closed = true;
        self.work.notify_one();
    }

    pub(super) fn is_closed(&self) -> bool {
        self.state.lock().closed
    }

    /// An answer was picked up. That makes room only where slots, not the window, were short.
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

/// Counts a waiter out, however its wait ends.
struct Leave<'a>(&'a AtomicUsize);

impl Drop for Leave<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

/// The answer of one command, in the future.
#[derive(Debug)]
#[must_use = "the answer comes only to who waits for it"]
pub(crate) struct Pending {
    pipe: Arc<Pipe>,
    tag: Option<u32>,
}

impl Future for Pending {
    type Output = Outcome;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Outcome> {
        let tag = self.tag.expect("a future is not polled after it has returned");
        let polled = self.pipe.state.lock().slots.poll(tag, cx);
        if polled.is_ready() {
            self.tag = None;
            self.pipe.slot_freed();
        }
        polled
    }
}

impl Drop for Pending {
    fn drop(&mut self) {
        if let Some(tag) = self.tag {
            self.pipe.state.lock().slots.abandon(tag);
            self.pipe.slot_freed();
        }
    }
}

/// What the transport sends: it takes all that waits as one message.
#[derive(Debug)]
pub(super) struct Outgoing {
    pipe: Arc<Pipe>,
    opening: u64,
    /// Others have had their turn since there was nothing to send.
    gathered: bool,
}

impl Stream for Outgoing {
    type Item = Vec<u8>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Vec<u8>>> {
        let Self { pipe, opening, gathered } = &mut *self;
        let mut state = pipe.state.lock();
        if state.closed || state.opening != *opening {
            return Poll::Ready(None);
        }
        let Some(first) = state.messages.front() else {
            *gathered = false;
            state.sender = Some(cx.waker().clone());
            return Poll::Pending;
        };
        // Whoever asks first wakes the transport, which runs next, before the others who were answered together with him:
        // without this each would have a message of his own.
        if !*gathered && first.commands < state.slots.in_flight() {
            *gathered = true;
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        state.usual_bytes = first.bytes.len().min(MAX_MESSAGE_BYTES);
        let message = state.messages.pop_front();
        state.sent = true;
        Poll::Ready(message.map(|message| message.bytes))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::FutureExt as _;
    use futures::StreamExt as _;
    use prost::Message as _;
    use proto::pb::{self, HoldRequest, PipelineRequest};

    use super::*;

    #[test]
    fn those_who_ask_together_share_a_message_and_who_is_alone_does_not_wait() {
        let pipe = Arc::new(Pipe::new(8));
        let mut outgoing = pipe.open();
        let mut take = || {
            outgoing.next().now_or_never().flatten().map(|message| {
                PipelineRequest::decode(&*message).expect("a request").commands.len()
            })
        };
        let ask = || {
            let deadline = Instant::now() + Duration::from_secs(5);
            let pending = pipe.submit(&Command::Hold(HoldRequest::default()), false, deadline);
            pending.expect("there is room")
        };
        assert_eq!(take(), None);
        let _alone = ask();
        assert_eq!(take(), Some(1));
        assert_eq!(take(), None);
        let _first = ask();
        assert_eq!(take(), None, "others may follow");
        let _second = ask();
        assert_eq!(take(), Some(2));
        assert_eq!(take(), None);
    }

    /// More than are read at a time, with one that cannot be read, and one of an unknown kind where another's answer has been.
    #[test]
    fn each_reply_of_a_message_reaches_who_waits_for_it() {
        let (pipe, deadline) = (Arc::new(Pipe::new(256)), Instant::now() + Duration::from_secs(5));
        let ask = |_| pipe.submit(&Command::Hold(HoldRequest::default()), false, deadline).unwrap();
        let waiting: Vec<Pending> = (0..2 * REPLIES_AT_A_TIME + 3).map(ask).collect();
        let held = |fence| Some(Reply::Held(pb::HoldResponse { fence, ..Default::default() }));
        let of = |n: u64| held(n).filter(|_| n != REPLIES_AT_A_TIME as u64 - 1);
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
