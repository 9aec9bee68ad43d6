//! Delivers a stream's replies to the lanes that use it.

use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;
use proto::pb::Problem;
use proto::pb::pipeline_reply::Reply;
use proto::pipeline::replies::Answer;

use super::slots::Lost;

/// The result of a command submitted through a [`Lane`](crate::Lane).
#[derive(Debug)]
pub struct Completion {
    /// The token passed with the command.
    pub token: u64,
    /// The reply, which may be an error, or the reason none arrived.
    pub outcome: Result<Answer, Lost>,
}

/// A lane's completion queue.
#[derive(Debug, Default)]
pub(crate) struct LaneQueue {
    state: Mutex<LaneState>,
}

#[derive(Debug, Default)]
struct LaneState {
    done: Vec<Completion>,
    waker: Option<Waker>,
}

impl LaneQueue {
    /// Enqueues completions and returns the waker to notify.
    fn append(&self, new: &mut Vec<Completion>) -> Option<Waker> {
        let mut state = self.state.lock();
        if state.done.is_empty() {
            std::mem::swap(&mut state.done, new);
        } else {
            state.done.append(new);
        }
        state.waker.take()
    }

    /// Completes a command that was rejected before being sent.
    pub(crate) fn refuse(&self, token: u64, problem: Problem) {
        let outcome = Ok(Reply::Problem(problem.into()).into());
        let mut state = self.state.lock();
        state.done.push(Completion { token, outcome });
        let waker = state.waker.take();
        drop(state);
        waker.into_iter().for_each(Waker::wake);
    }

    /// Takes all completions, or registers the waker if there are none.
    pub(crate) fn poll_drain(&self, into: &mut Vec<Completion>, cx: &mut Context<'_>) -> Poll<()> {
        let mut state = self.state.lock();
        if state.done.is_empty() {
            state.waker = Some(cx.waker().clone());
            return Poll::Pending;
        }
        if into.is_empty() {
            std::mem::swap(into, &mut state.done);
        } else {
            into.append(&mut state.done);
        }
        Poll::Ready(())
    }

    /// Takes all completions without waiting.
    pub(crate) fn drain(&self, into: &mut Vec<Completion>) {
        into.append(&mut self.state.lock().done);
    }
}

/// The lanes that use a stream. Commands refer to a lane by index, because cloning its `Arc` or
/// locking it per command would bounce a cache line between cores.
#[derive(Debug, Default)]
pub(crate) struct Lanes {
    known: Vec<LaneEntry>,
    /// Indexes of lanes with buffered completions.
    answered: Vec<u32>,
}

#[derive(Debug)]
struct LaneEntry {
    lane: Weak<LaneQueue>,
    /// Commands awaiting a reply.
    in_flight: usize,
    /// Completions not yet flushed to the lane.
    done: Vec<Completion>,
}

impl LaneEntry {
    /// Whether the lane was dropped and has no outstanding commands.
    fn is_free(&self) -> bool {
        self.in_flight == 0 && self.done.is_empty() && self.lane.strong_count() == 0
    }
}

impl Lanes {
    /// Registers an in-flight command and returns its lane's index. `last` is a lookup hint.
    pub(crate) fn register(&mut self, lane: &Arc<LaneQueue>, last: u32) -> u32 {
        let is_its = |known: &LaneEntry| known.lane.as_ptr() == Arc::as_ptr(lane);
        let index = if self.known.get(last as usize).is_some_and(is_its) {
            last as usize
        } else {
            self.known.iter().position(is_its).unwrap_or_else(|| self.add(lane))
        };
        self.known[index].in_flight += 1;
        index as u32
    }

    fn add(&mut self, lane: &Arc<LaneQueue>) -> usize {
        let new = LaneEntry { lane: Arc::downgrade(lane), in_flight: 0, done: Vec::new() };
        match self.known.iter().position(LaneEntry::is_free) {
            Some(index) => {
                self.known[index] = new;
                index
            }
            None => {
                self.known.push(new);
                self.known.len() - 1
            }
        }
    }

    /// Buffers a completion until the next [`Self::flush`].
    #[inline]
    pub(crate) fn answer(
        &mut self,
        index: u32,
        completion: impl FnOnce() -> Completion,
    ) -> &Completion {
        let known = &mut self.known[index as usize];
        known.in_flight -= 1;
        if known.done.is_empty() {
            self.answered.push(index);
        }
        known.done.extend(std::iter::once_with(completion));
        known.done.last().expect("one was added")
    }

    /// Moves buffered completions to their lanes and collects the wakers.
    pub(crate) fn flush(&mut self, wake: &mut Vec<Waker>) {
        for index in self.answered.drain(..) {
            let known = &mut self.known[index as usize];
            match known.lane.upgrade() {
                Some(lane) => wake.extend(lane.append(&mut known.done)),
                None => known.done.clear(),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(lanes: &mut Lanes, index: u32, token: u64) {
        lanes.answer(index, || Completion { token, outcome: Err(Lost::Broken) });
    }

    fn tokens(lane: &LaneQueue) -> Vec<u64> {
        let mut done = Vec::new();
        lane.drain(&mut done);
        done.iter().map(|completion| completion.token).collect()
    }

    #[test]
    fn each_lane_gets_its_own_answers() {
        let mut lanes = Lanes::default();
        let mut wake = Vec::new();
        let queues: [Arc<LaneQueue>; 3] = Default::default();
        let places = queues.each_ref().map(|queue| lanes.register(queue, 0));
        // Wrong and out-of-range hints are harmless.
        assert_eq!([9, 0, 1].map(|last| lanes.register(&queues[1], last)), [places[1]; 3]);
        for (token, index) in [(0, 0), (1, 1), (2, 2), (3, 1), (4, 1)] {
            answer(&mut lanes, places[index], token);
        }
        assert!(tokens(&queues[1]).is_empty());
        lanes.flush(&mut wake);
        answer(&mut lanes, places[1], 5);
        lanes.flush(&mut wake);
        assert_eq!(
            queues.each_ref().map(|queue| tokens(queue)),
            [vec![0], vec![1, 3, 4, 5], vec![2]]
        );
    }

    #[test]
    fn a_lane_is_woken_once_per_flush() {
        let mut lanes = Lanes::default();
        let mut wake = Vec::new();
        let queue = Arc::<LaneQueue>::default();
        let index = lanes.register(&queue, 0);
        lanes.register(&queue, index);
        let mut cx = Context::from_waker(Waker::noop());
        assert!(queue.poll_drain(&mut Vec::new(), &mut cx).is_pending());
        (0..2).for_each(|token| answer(&mut lanes, index, token));
        lanes.flush(&mut wake);
        assert_eq!(wake.len(), 1);
        assert!(queue.poll_drain(&mut Vec::new(), &mut cx).is_ready());
    }

    #[test]
    fn a_dropped_lanes_index_is_reused_after_its_last_reply() {
        let mut lanes = Lanes::default();
        let mut wake = Vec::new();
        let gone = lanes.register(&Arc::default(), 0);
        let next = Arc::<LaneQueue>::default();
        let index = lanes.register(&next, gone);
        assert_ne!(index, gone, "an answer that is under way would go to the wrong lane");
        answer(&mut lanes, gone, 1);
        lanes.flush(&mut wake);
        let after = Arc::<LaneQueue>::default();
        assert_eq!(lanes.register(&after, index), gone);
        answer(&mut lanes, gone, 2);
        lanes.flush(&mut wake);
        assert_eq!((tokens(&next), tokens(&after)), (vec![], vec![2]));
    }
}
