//! Reply batching.
//!
//! Delivering a reply takes a lock and drops an `Arc`. Both wait for the CPU's store buffer to
//! drain, which after a hold covers a dozen cache lines, some of them misses. Batching avoids that
//! stall between commands.

use std::sync::Arc;

use crate::limits::MAX_BATCHED_REPLIES;
use crate::request::{Answered, Waiter};

/// Unsent replies, in order.
#[derive(Default)]
pub(crate) struct ReplyBatch {
    waiters: Vec<Waiter>,
    /// One for each of the waiters.
    answers: Vec<Answered>,
}

impl ReplyBatch {
    /// Buffers a reply until [`ReplyBatch::send`] or until there are [`MAX_BATCHED_REPLIES`].
    #[inline]
    pub(crate) fn put(&mut self, waiter: Waiter, answer: Answered) {
        self.waiters.push(waiter);
        self.answers.push(answer);
        if self.waiters.len() == MAX_BATCHED_REPLIES {
            self.send();
        }
    }

    /// Sends all replies, with one call for each run of replies to the same sink.
    pub(crate) fn send(&mut self) {
        let mut answers = self.answers.drain(..);
        for alike in self.waiters.chunk_by(|a, b| Arc::ptr_eq(&a.sink, &b.sink)) {
            let tags = alike.iter().map(|waiter| waiter.tag);
            alike[0].sink.answer_batch(&mut tags.zip(&mut answers));
        }
        self.waiters.clear();
    }
}

#[cfg(test)]
mod tests {
    use parking_lot::Mutex;

    use super::*;
    use crate::request::{Answer, AnswerSink, Failure};

    /// Records the tags of each call. Each answer carries its tag as the leader id.
    #[derive(Default)]
    struct Calls(Mutex<Vec<Vec<u32>>>);

    impl AnswerSink for Calls {
        fn answer(&self, tag: u32, answer: Answer) {
            self.answer_all(&mut std::iter::once((tag, answer)));
        }

        fn answer_all(&self, answers: &mut dyn Iterator<Item = (u32, Answer)>) {
            let tags = answers.map(|(tag, answer)| {
                assert!(
                    matches!(answer, Answer::Failed(failure) if failure == of(tag)),
                    "{answer:?}"
                );
                tag
            });
            self.0.lock().push(tags.collect());
        }
    }

    fn of(tag: u32) -> Failure {
        Failure::NotLeader { leader: Some(tag.into()) }
    }

    fn put(replies: &mut ReplyBatch, sink: &Arc<Calls>, tag: u32) {
        replies.put(Waiter { sink: sink.clone(), tag }, (Answer::Failed(of(tag)), None));
    }

    #[test]
    fn each_sink_gets_its_own_answers_in_their_order_and_once() {
        let mut replies = ReplyBatch::default();
        let [a, b] = [(); 2].map(|()| Arc::<Calls>::default());
        (0..).zip([&a, &a, &b, &a, &b, &b]).for_each(|(tag, sink)| put(&mut replies, sink, tag));
        replies.send();
        replies.send();
        assert_eq!(*a.0.lock(), [vec![0, 1], vec![3]]);
        assert_eq!(*b.0.lock(), [vec![2], vec![4, 5]]);
        assert_eq!(Arc::strong_count(&a), 1, "the sink is released");
    }

    #[test]
    fn a_reply_with_a_status_keeps_its_place() {
        let mut replies = ReplyBatch::default();
        let sink = Arc::<Calls>::default();
        for tag in 0..5 {
            let answer = (Answer::Failed(of(tag)), (tag == 2).then(Box::default));
            replies.put(Waiter { sink: sink.clone(), tag }, answer);
        }
        replies.send();
        assert_eq!(*sink.0.lock(), [vec![0, 1], vec![2], vec![3, 4]]);
    }

    #[test]
    fn a_full_batch_is_sent_automatically() {
        let mut replies = ReplyBatch::default();
        let sink = Arc::<Calls>::default();
        let tags: Vec<u32> = (0..).take(MAX_BATCHED_REPLIES + 1).collect();
        tags.iter().for_each(|&tag| put(&mut replies, &sink, tag));
        assert_eq!(*sink.0.lock(), [&tags[..MAX_BATCHED_REPLIES]]);
    }
}
