//! Maps the tags of in-flight commands to their callers.

use std::collections::VecDeque;
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use proto::pipeline::replies::Answer;

use super::lanes::{Completion, Lanes};

/// Tag bits for the slot index.
const SLOT_BITS: u32 = 14;

/// Tag bits for the generation, which detects late or duplicate replies to a slot's earlier use.
/// The whole 28-bit tag fits a four-byte varint.
const GENERATION_BITS: u32 = 14;

/// Maximum slots per stream.
pub(crate) const MAX_SLOTS: usize = 1 << SLOT_BITS;

// Slots must cover a full window plus replies that have not been collected yet.
const _: () = assert!(MAX_SLOTS >= 2 * proto::limits::PIPELINE_WINDOW);

const NO_SLOT: u32 = u32::MAX;

/// The result of a submitted command.
pub(crate) type Outcome = Result<Answer, Lost>;

/// The reason a command got no reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lost {
    /// The command was never sent and did not execute.
    NotSent,
    /// The stream failed. The command may have executed.
    Broken,
    /// The attempt timed out. The command may have executed.
    TimedOut,
}

/// The recipient of a reply.
#[derive(Debug)]
pub(crate) enum Waiter {
    /// A future, with its waker if it has been polled.
    Task(Option<Waker>),
    /// A future whose slot's deadline is only a reminder. It is woken then, and becomes a `Task`
    /// with this deadline. That saves every call a timer of its own.
    Reminded(Option<Waker>, Instant),
    /// An index into [`Lanes`] and the caller's token.
    Lane(u32, u64),
    /// The future was dropped.
    Gone,
}

#[derive(Debug)]
enum Slot {
    Free { next: u32 },
    Waiting { waiter: Waiter, deadline: Instant },
    Done(Outcome),
}

#[derive(Debug)]
struct Entry {
    generation: u32,
    slot: Slot,
}

/// A slab of slots. A tag names a slot and its generation.
#[derive(Debug)]
pub(crate) struct Slots {
    entries: Vec<Entry>,
    free: u32,
    /// Slots freed by a timeout, oldest first. They are reused last: a busy slot's generation could
    /// wrap around and match the late reply.
    overdue: VecDeque<u32>,
    in_flight: usize,
    /// A lower bound on the deadlines of all in-flight commands.
    earliest: Option<Instant>,
    /// The lanes that use this stream.
    pub(crate) lanes: Lanes,
}

impl Default for Slots {
    fn default() -> Self {
        Self {
            entries: Vec::new(),
            free: NO_SLOT,
            overdue: VecDeque::new(),
            in_flight: 0,
            earliest: None,
            lanes: Lanes::default(),
        }
    }
}

impl Slots {
    /// The number of commands awaiting a reply.
    pub(crate) fn in_flight(&self) -> usize {
        self.in_flight
    }

    /// Whether a slot is free and fewer than `window` commands are in flight.
    pub(crate) fn has_room(&self, window: usize) -> bool {
        let new = self.entries.len() < MAX_SLOTS;
        let slot = self.free != NO_SLOT || new || !self.overdue.is_empty();
        slot && self.in_flight < window
    }

    /// Allocates a slot and returns its tag, or `None` if all are in use.
    pub(crate) fn take(&mut self, waiter: Waiter, deadline: Instant) -> Option<u32> {
        let number = if self.free != NO_SLOT {
            self.free
        } else if self.entries.len() < MAX_SLOTS {
            self.entries.push(Entry { generation: 0, slot: Slot::Free { next: NO_SLOT } });
            self.entries.len() as u32 - 1
        } else {
            self.overdue.pop_front()?
        };
        let entry = &mut self.entries[number as usize];
        let Slot::Free { next } = entry.slot else {
            unreachable!("the free list holds free slots")
        };
        self.free = next;
        entry.slot = Slot::Waiting { waiter, deadline };
        self.in_flight += 1;
        self.earliest = Some(self.earliest.map_or(deadline, |earliest| earliest.min(deadline)));
        Some(entry.generation << SLOT_BITS | number)
    }

    /// Completes the command with `tag`, ignoring late and duplicate replies. Lanes see the result
    /// after [`Lanes::flush`]. `outcome` is a closure so that the value is moved only once.
    #[inline]
    pub(crate) fn complete(
        &mut self,
        tag: u32,
        outcome: impl FnOnce() -> Outcome,
        wake: &mut Vec<Waker>,
    ) {
        let number = tag & (MAX_SLOTS as u32 - 1);
        if self.waiting(tag) {
            self.finish(number, outcome, wake);
        }
    }

    fn waiting(&self, tag: u32) -> bool {
        let entry = self.entries.get(tag as usize & (MAX_SLOTS - 1));
        entry.is_some_and(|entry| {
            entry.generation == tag >> SLOT_BITS && matches!(entry.slot, Slot::Waiting { .. })
        })
    }

    #[inline]
    fn finish(&mut self, number: u32, outcome: impl FnOnce() -> Outcome, wake: &mut Vec<Waker>) {
        let entry = &mut self.entries[number as usize];
        let Slot::Waiting { waiter, .. } = &mut entry.slot else {
            unreachable!("only a waiting slot finishes")
        };
        self.in_flight -= 1;
        match *waiter {
            Waiter::Task(ref mut waker) | Waiter::Reminded(ref mut waker, _) => {
                wake.extend(waker.take());
                entry.slot = Slot::Done(outcome());
            }
            Waiter::Lane(index, token) => {
                let done = self.lanes.answer(index, || Completion { token, outcome: outcome() });
                let answered = is_answered(&done.outcome);
                self.free_slot(number, answered);
            }
            Waiter::Gone => self.free_slot(number, is_answered(&outcome())),
        }
    }

    /// Frees a slot and increments its generation.
    fn free_slot(&mut self, number: u32, answered: bool) {
        let entry = &mut self.entries[number as usize];
        entry.generation = (entry.generation + 1) & ((1 << GENERATION_BITS) - 1);
        if answered {
            entry.slot = Slot::Free { next: self.free };
            self.free = number;
        } else {
            entry.slot = Slot::Free { next: NO_SLOT };
            self.overdue.push_back(number);
        }
    }

    /// Takes a future's result, or registers its waker.
    pub(crate) fn poll(&mut self, tag: u32, cx: &mut Context<'_>) -> Poll<Outcome> {
        let number = tag & (MAX_SLOTS as u32 - 1);
        let entry = &mut self.entries[number as usize];
        assert_eq!(entry.generation, tag >> SLOT_BITS, "a future polls its own slot");
        match &mut entry.slot {
            Slot::Waiting { waiter: Waiter::Task(waker) | Waiter::Reminded(waker, _), .. } => {
                match waker {
                    Some(waker) => waker.clone_from(cx.waker()),
                    None => *waker = Some(cx.waker().clone()),
                }
                Poll::Pending
            }
            Slot::Done(_) => {
                let slot = std::mem::replace(&mut entry.slot, Slot::Free { next: NO_SLOT });
                let Slot::Done(outcome) = slot else { unreachable!("matched above") };
                self.free_slot(number, is_answered(&outcome));
                Poll::Ready(outcome)
            }
            Slot::Free { .. } | Slot::Waiting { .. } => {
                unreachable!("a future's slot waits for it or is done")
            }
        }
    }

    /// Whether the reminder of a waiting future has passed.
    pub(crate) fn is_overdue(&self, tag: u32) -> bool {
        let slot = &self.entries[tag as usize & (MAX_SLOTS - 1)].slot;
        !matches!(slot, Slot::Waiting { waiter: Waiter::Reminded(..), .. })
    }

    /// Handles a future that was dropped before taking its result.
    pub(crate) fn abandon(&mut self, tag: u32) {
        let number = tag & (MAX_SLOTS as u32 - 1);
        let entry = &mut self.entries[number as usize];
        match &mut entry.slot {
            Slot::Waiting { waiter, deadline } => {
                if let Waiter::Reminded(_, last) = std::mem::replace(waiter, Waiter::Gone) {
                    *deadline = last;
                }
            }
            Slot::Done(outcome) => {
                let answered = is_answered(outcome);
                self.free_slot(number, answered);
            }
            Slot::Free { .. } => unreachable!("a future gives its slot back once"),
        }
    }

    /// Fails every in-flight command.
    pub(crate) fn fail_all(&mut self, outcome: impl Fn() -> Outcome, wake: &mut Vec<Waker>) {
        self.fail_if(|_| true, outcome, wake);
    }

    /// Wakes the futures whose reminder is due. Fails the commands whose deadline has passed, and
    /// returns their count.
    pub(crate) fn sweep(&mut self, now: Instant, wake: &mut Vec<Waker>) -> usize {
        if self.earliest.is_none_or(|earliest| now < earliest) {
            return 0;
        }
        for entry in &mut self.entries {
            if let Slot::Waiting { waiter, deadline } = &mut entry.slot
                && *deadline <= now
                && let Waiter::Reminded(waker, last) = waiter
            {
                wake.extend(waker.take());
                *deadline = *last;
                *waiter = Waiter::Task(None);
            }
        }
        let failed = self.fail_if(|deadline| deadline <= now, || Err(Lost::TimedOut), wake);
        let deadlines = self.entries.iter().filter_map(|entry| match entry.slot {
            Slot::Waiting { deadline, .. } => Some(deadline),
            _ => None,
        });
        self.earliest = deadlines.min();
        failed
    }

    fn fail_if(
        &mut self,
        due: impl Fn(Instant) -> bool,
        outcome: impl Fn() -> Outcome,
        wake: &mut Vec<Waker>,
    ) -> usize {
        let before = self.in_flight;
        for number in 0..self.entries.len() {
            if matches!(&self.entries[number].slot, Slot::Waiting { deadline, .. } if due(*deadline))
            {
                self.finish(number as u32, &outcome, wake);
            }
        }
        self.lanes.flush(wake);
        before - self.in_flight
    }
}

/// Returns `false` if a late reply may still arrive.
fn is_answered(outcome: &Outcome) -> bool {
    !matches!(outcome, Err(Lost::TimedOut))
}

#[cfg(test)]
mod tests {
    use super::super::lanes::LaneQueue;
    use super::*;
    use proto::pb::ReleaseResponse;
    use proto::pb::pipeline_reply::Reply;
    use std::sync::Arc;
    use std::time::Duration;

    fn reply() -> Outcome {
        Ok(Reply::Released(ReleaseResponse::default()).into())
    }

    fn poll(slots: &mut Slots, tag: u32) -> Poll<Outcome> {
        slots.poll(tag, &mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn an_answer_reaches_its_caller_and_no_other() {
        let mut slots = Slots::default();
        let mut wake = Vec::new();
        let now = Instant::now();
        let a = slots.take(Waiter::Task(None), now).unwrap();
        let b = slots.take(Waiter::Task(None), now).unwrap();
        assert!(poll(&mut slots, a).is_pending());
        slots.complete(b, reply, &mut wake);
        assert!(poll(&mut slots, a).is_pending());
        assert!(poll(&mut slots, b).is_ready());
        assert_eq!(slots.in_flight(), 1);
    }

    #[test]
    fn a_repeated_answer_is_dropped_even_when_the_slot_is_in_use_again() {
        let mut slots = Slots::default();
        let mut wake = Vec::new();
        let now = Instant::now();
        let first = slots.take(Waiter::Task(None), now).unwrap();
        slots.complete(first, reply, &mut wake);
        slots.complete(first, || Err(Lost::Broken), &mut wake);
        assert!(matches!(poll(&mut slots, first), Poll::Ready(Ok(_))));
        let second = slots.take(Waiter::Task(None), now).unwrap();
        assert_eq!(first & (MAX_SLOTS as u32 - 1), second & (MAX_SLOTS as u32 - 1));
        slots.complete(first, reply, &mut wake);
        assert!(poll(&mut slots, second).is_pending());
    }

    #[test]
    fn an_abandoned_slot_stays_taken_until_its_answer_comes() {
        let mut slots = Slots::default();
        let mut wake = Vec::new();
        let now = Instant::now();
        let tag = slots.take(Waiter::Task(None), now).unwrap();
        slots.abandon(tag);
        assert_eq!(slots.in_flight(), 1);
        slots.complete(tag, reply, &mut wake);
        assert_eq!(slots.in_flight(), 0);
        assert_eq!(slots.take(Waiter::Gone, now).unwrap() & 1, 0, "the slot is used again");
    }

    #[test]
    fn only_what_is_overdue_times_out() {
        let mut slots = Slots::default();
        let mut wake = Vec::new();
        let now = Instant::now();
        let soon = slots.take(Waiter::Task(None), now).unwrap();
        let late = slots.take(Waiter::Task(None), now + Duration::from_secs(1)).unwrap();
        assert_eq!(slots.sweep(now, &mut wake), 1);
        assert!(matches!(poll(&mut slots, soon), Poll::Ready(Err(Lost::TimedOut))));
        assert!(poll(&mut slots, late).is_pending());
    }

    #[test]
    fn a_reminder_leaves_the_command_open_until_its_deadline() {
        let mut slots = Slots::default();
        let mut wake = Vec::new();
        let now = Instant::now();
        let deadline = now + Duration::from_secs(5);
        let [answered, lost] = [(); 2].map(|()| slots.take(Waiter::Reminded(None, deadline), now));
        let answered = answered.unwrap();
        let lost = lost.unwrap();
        assert!(poll(&mut slots, answered).is_pending() && !slots.is_overdue(answered));
        assert_eq!((slots.sweep(now, &mut wake), wake.len()), (0, 1));
        assert!(poll(&mut slots, answered).is_pending() && slots.is_overdue(answered));
        slots.complete(answered, reply, &mut wake);
        assert!(matches!(poll(&mut slots, answered), Poll::Ready(Ok(_))));
        assert_eq!(slots.sweep(deadline, &mut wake), 1);
        assert!(matches!(poll(&mut slots, lost), Poll::Ready(Err(Lost::TimedOut))));
    }

    #[test]
    fn a_slot_with_an_outstanding_answer_is_reused_last() {
        let mut slots = Slots::default();
        let mut wake = Vec::new();
        let now = Instant::now();
        let lane = slots.lanes.register(&Arc::default(), 0);
        let overdue = slots.take(Waiter::Lane(lane, 1), now).unwrap();
        assert_eq!(slots.sweep(now, &mut wake), 1);
        for _ in 0..2 << GENERATION_BITS {
            let tag = slots.take(Waiter::Gone, now).unwrap();
            assert_ne!(tag, overdue);
            slots.complete(tag, reply, &mut wake);
        }
        let others: Vec<u32> =
            (1..MAX_SLOTS).map(|_| slots.take(Waiter::Gone, now).unwrap()).collect();
        assert!(slots.has_room(MAX_SLOTS));
        let last = slots.take(Waiter::Gone, now).unwrap();
        assert_eq!((others.len(), last), (MAX_SLOTS - 1, overdue | 1 << SLOT_BITS));
        assert!(slots.take(Waiter::Gone, now).is_none());
    }

    #[test]
    fn tags_are_refused_when_every_slot_is_taken() {
        let mut slots = Slots::default();
        let now = Instant::now();
        assert!((0..MAX_SLOTS).all(|_| slots.take(Waiter::Gone, now).is_some()));
        assert!(slots.take(Waiter::Gone, now).is_none());
        assert!(slots.take(Waiter::Gone, now).is_none());
    }

    #[test]
    fn answers_of_a_lane_collect_with_their_tokens() {
        let mut slots = Slots::default();
        let mut wake = Vec::new();
        let now = Instant::now();
        let lane = Arc::new(LaneQueue::default());
        let tags: Vec<u32> = (0..3)
            .map(|token| {
                let index = slots.lanes.register(&lane, 0);
                slots.take(Waiter::Lane(index, token), now).unwrap()
            })
            .collect();
        slots.complete(tags[2], reply, &mut wake);
        slots.fail_all(|| Err(Lost::Broken), &mut wake);
        let mut done = Vec::new();
        lane.drain(&mut done);
        let tokens: Vec<(u64, bool)> = done.iter().map(|c| (c.token, c.outcome.is_ok())).collect();
        assert_eq!(tokens, [(2, true), (0, false), (1, false)]);
    }
}
