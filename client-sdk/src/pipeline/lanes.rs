//! The lanes that ask on a stream, and where their answers collect.

use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;
use proto::pb::Problem;
use proto::pb::pipeline_reply::Reply;
use proto::replies::Answer;

use super::slots::Lost;

/// An answer on a lane, with the number that the caller gave its command.
#[derive(Debug)]
pub struct Completion {
    /// The caller's number for the command.
    pub token: u64,
    /// The answer, a problem included, or why there is none.
    pub outcome: Result<Answer, Lost>,
}

/// Where the answers of a lane collect.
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
    /// Moves answers in; returns whom to wake.
    fn append(&self, new: &mut Vec<Completion>) -> Option<Waker> {
        let mut state = self.state.lock();
        if state.done.is_empty() {
            std::mem::swap(&mut state.done, new);
        } else {
            state.done.append(new);
        }
        state.waker.take()
    }

    /// Answers a command that was never sent.
    pub(crate) fn refuse(&self, token: u64, problem: Problem) {
        let outcome = Ok(Reply::Problem(problem.into()).into());
        let mut state = self.state.lock();
        state.done.push(Completion { token, outcome });
        let waker = state.waker.take();
        drop(state);
        waker.into_iter().for_each(Waker::wake);
    }

    /// Moves all answers out, or leaves a waker.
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

    /// Moves out what is there.
    pub(crate) fn drain(&self, into: &mut Vec<Completion>) {
        into.append(&mut self.state.lock().done);
    }
}

/// The lanes that a stream knows, each at a place. Commands name the place: what counts references to a lane, or locks
/// it, goes from the caller's processor to the stream's and back, and would do so for every command.
#[derive(Debug, Default)]
pub(crate) struct Lanes {
    known: Vec<Known>,
    /// Places with answers that their lanes do not have yet.
    answered: Vec<u32>,
}

#[derive(Debug)]
struct Known {
    lane: Weak<LaneQueue>,
    /// Its commands that wait for their answers.
    in_flight: usize,
    /// Answers that it does not have yet.
    done: Vec<Completion>,
}

impl Known {
    /// Whether nobody will ask from this place again, and no answer will come to it.
    fn is_free(&self) -> bool {
        self.in_flight == 0 && self.done.is_empty() && self.lane.strong_count() == 0
    }
}

impl Lanes {
    /// Counts a command in; returns the place of its lane, which is looked for where it was last.
    pub(crate) fn ask(&mut self, lane: &Arc<LaneQueue>, last: u32) -> u32 {
        let is_its = |known: &Known| known.lane.as_ptr() == Arc::as_ptr(lane);
        let place = if self.known.get(last as usize).is_some_and(is_its) {
            last as usize
        } else {
            self.known.iter().position(is_its).unwrap_or_else(|| self.add(lane))
        };
        self.known[place].in_flight += 1;
        place as u32
    }

    fn add(&mut self, lane: &Arc<LaneQueue>) -> usize {
        let new = Known { lane: Arc::downgrade(lane), in_flight: 0, done: Vec::new() };
        match self.known.iter().position(Known::is_free) {
            Some(place) => {
                self.known[place] = new;
                place
            }
            None => {
                self.known.push(new);
                self.known.len() - 1
            }
        }
    }

    /// Takes an answer, which the lane has after the next [`Self::hand_over`].
    #[inline(always)]
    pub(crate) fn answer(
        &mut self,
        place: u32,
        completion: impl FnOnce() -> Completion,
    ) -> &Completion {
        let known = &mut self.known[place as usize];
        known.in_flight -= 1;
        if known.done.is_empty() {
            self.answered.push(place);
        }
        known.done.extend(std::iter::once_with(completion));
        known.done.last().expect("one was added")
    }

    /// Gives each lane its answers, and adds whom to wake.
    pub(crate) fn hand_over(&mut self, wake: &mut Vec<Waker>) {
        for place in self.answered.drain(..) {
            let known = &mut self.known[place as usize];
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

    fn answer(lanes: &mut Lanes, place: u32, token: u64) {
        lanes.answer(place, || Completion { token, outcome: Err(Lost::Broken) });
    }

    fn tokens(lane: &LaneQueue) -> Vec<u64> {
        let mut done = Vec::new();
        lane.drain(&mut done);
        done.iter().map(|completion| completion.token).collect()
    }

    #[test]
    fn each_lane_gets_its_own_answers() {
        let (mut lanes, mut wake) = (Lanes::default(), Vec::new());
        let queues: [Arc<LaneQueue>; 3] = Default::default();
        let places = queues.each_ref().map(|queue| lanes.ask(queue, 0));
        // A wrong place is no harm, nor is one that nobody has.
        assert_eq!([9, 0, 1].map(|last| lanes.ask(&queues[1], last)), [places[1]; 3]);
        for (token, place) in [(0, 0), (1, 1), (2, 2), (3, 1), (4, 1)] {
            answer(&mut lanes, places[place], token);
        }
        assert!(tokens(&queues[1]).is_empty());
        lanes.hand_over(&mut wake);
        answer(&mut lanes, places[1], 5);
        lanes.hand_over(&mut wake);
        assert_eq!(
            queues.each_ref().map(|queue| tokens(queue)),
            [vec![0], vec![1, 3, 4, 5], vec![2]]
        );
    }

    #[test]
    fn who_waits_is_woken_once_for_all_answers_that_come_together() {
        let (mut lanes, mut wake) = (Lanes::default(), Vec::new());
        let queue = Arc::<LaneQueue>::default();
        let place = lanes.ask(&queue, 0);
        lanes.ask(&queue, place);
        let mut cx = Context::from_waker(Waker::noop());
        assert!(queue.poll_drain(&mut Vec::new(), &mut cx).is_pending());
        (0..2).for_each(|token| answer(&mut lanes, place, token));
        lanes.hand_over(&mut wake);
        assert_eq!(wake.len(), 1);
        assert!(queue.poll_drain(&mut Vec::new(), &mut cx).is_ready());
    }

    #[test]
    fn the_place_of_a_lane_that_has_gone_is_taken_once_its_last_answer_has_come() {
        let (mut lanes, mut wake) = (Lanes::default(), Vec::new());
        let gone = lanes.ask(&Arc::default(), 0);
        let next = Arc::<LaneQueue>::default();
        let place = lanes.ask(&next, gone);
        assert_ne!(place, gone, "an answer that is under way would go to the wrong lane");
        answer(&mut lanes, gone, 1);
        lanes.hand_over(&mut wake);
        let after = Arc::<LaneQueue>::default();
        assert_eq!(lanes.ask(&after, place), gone);
        answer(&mut lanes, gone, 2);
        lanes.hand_over(&mut wake);
        assert_eq!((tokens(&next), tokens(&after)), (vec![], vec![2]));
    }
}
