//! Decides whether a failed attempt completes its call.
//!
//! An attempt is *open* until it has a reply or its connection breaks. It is *lost* if it was sent
//! and its result is unknown. Open and lost attempts can still arrive, so a refusal completes a
//! call only if the node says that it is final, or if there is no such attempt.

use std::time::Duration;

use proto::code::{Retry, meaning};
use proto::limits::MAX_REQUEST_BYTES;
use proto::methods::Class;
use proto::pb::{Code, LeaderHint, Problem};

use crate::error::Error;
use crate::pipeline::{Lost, THROTTLED_RETRY_DELAY};

/// The reason an attempt failed.
#[derive(Clone, Debug)]
pub enum Failure {
    /// A node returned an error.
    Problem(Box<Problem>),
    /// No reply arrived.
    Lost(Lost),
}

impl Failure {
    /// Whether the request may have executed despite the failure.
    pub(crate) fn may_have_executed(&self) -> bool {
        match self {
            Self::Problem(problem) => {
                matches!(problem.code(), Code::UnknownOutcome | Code::DeadlineExceeded)
            }
            Self::Lost(lost) => *lost != Lost::NotSent,
        }
    }

    /// The node's message, if it belongs to another cluster.
    pub(crate) fn other_cluster(&self) -> Option<&str> {
        match self {
            Self::Problem(problem) if problem.other_cluster => Some(&problem.message),
            _ => None,
        }
    }

    /// The node's error, unless it only sends the client elsewhere.
    fn named_cause(&self) -> Option<&Problem> {
        let Self::Problem(problem) = self else { return None };
        let is_redirect = problem.code() == Code::NotLeader || problem.other_cluster;
        (!is_redirect).then_some(problem)
    }

    /// Whether the node could not get a request to a leader. Behind a load balancer, another
    /// connection may lead to a node that can.
    pub(crate) fn is_without_leader(&self) -> bool {
        let codes = [Code::NotLeader, Code::Unavailable, Code::ShuttingDown];
        matches!(self, Self::Problem(problem) if codes.contains(&problem.code()))
    }
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        Self::Problem(Box::new(problem))
    }
}

impl From<tonic::Status> for Failure {
    fn from(status: tonic::Status) -> Self {
        use tonic::Code::{Cancelled, Unavailable, Unknown};
        let own = status.metadata().get_bin(proto::problem::PROBLEM_KEY).is_some();
        // A status with a source was created locally from a transport error. Its code is
        // unreliable: tonic reports some disconnects as INTERNAL even if the peer closed cleanly.
        let made_here = std::error::Error::source(&status).is_some();
        let mut causes =
            std::iter::successors(std::error::Error::source(&status), |it| it.source());
        if causes.any(|cause| cause.is::<tonic::ConnectError>()) {
            return Self::Lost(Lost::NotSent);
        }
        if !own && (made_here || matches!(status.code(), Unavailable | Unknown | Cancelled)) {
            return Self::Lost(Lost::Broken);
        }
        // A node of the previous release lacks the methods that this one has added.
        if status.code() == tonic::Code::Unimplemented && status.message().is_empty() {
            return Problem::new(Code::Internal, "the node is too old to support this call").into();
        }
        Self::from(Problem::from_status(&status))
    }
}

/// The error for a command that exceeds the request size limit.
pub(crate) fn too_large(bytes: usize) -> Problem {
    let message = format!("the command is {bytes} bytes; the limit is {MAX_REQUEST_BYTES}");
    Problem::new(Code::TooLarge, message)
}

/// The error for a hold rejected by client-side throttling.
pub(crate) fn throttled() -> Problem {
    let retry_after_ms = u64::try_from(THROTTLED_RETRY_DELAY.as_millis()).unwrap_or(u64::MAX);
    let message = "hold not sent: throttled by the client because the node is overloaded";
    Problem { retry_after_ms, ..Problem::new(Code::Overloaded, message) }
}

/// The action to take after a failed attempt.
#[derive(Debug)]
pub(crate) enum Verdict {
    /// Return this error to the caller.
    Final(Error),
    /// Retry with the same id.
    Again {
        /// Minimum delay before retrying.
        after: Duration,
        /// The leader hint from the reply, if any.
        leader: Option<LeaderHint>,
    },
    /// The refusal is not final. Ask again with a marked attempt.
    FollowUp,
}

/// Marked attempts that are refused without finality before a call sends no more.
const MAX_MARKED_REFUSALS: u32 = 2;

/// Tracks the attempts of one call.
#[derive(Debug)]
pub(crate) struct Attempts {
    class: Class,
    /// Whether an attempt of an earlier call with the same request was lost.
    follows_lost_call: bool,
    /// Whether an attempt of this call was lost.
    has_lost: bool,
    /// Attempts that have had no reply yet.
    open: u32,
    /// The latest refusal that did not complete the call.
    refusal: Option<Box<Problem>>,
    /// How many marked attempts got such a refusal.
    marked_refusals: u32,
    last: Option<Failure>,
    /// The latest cause that a node has named. The last attempt often ends without a reply, because
    /// the deadline interrupts it.
    named_cause: Option<Box<Problem>>,
}

impl Attempts {
    pub(crate) fn new(class: Class, follows_lost_call: bool) -> Self {
        Self {
            class,
            follows_lost_call,
            has_lost: false,
            open: 0,
            refusal: None,
            marked_refusals: 0,
            last: None,
            named_cause: None,
        }
    }

    /// The error of a call that makes one attempt. `why` says where that attempt went.
    pub(crate) fn error_of_only(failure: Failure, why: &str) -> Error {
        let mut attempts = Self::new(Class::Read, false);
        attempts.begin();
        match attempts.end(failure, false) {
            Verdict::Final(error) => error,
            Verdict::Again { .. } | Verdict::FollowUp => attempts.give_up(why),
        }
    }

    /// Counts an attempt as open. Returns whether an earlier one can still arrive.
    pub(crate) fn begin(&mut self) -> bool {
        let overlaps = self.can_still_arrive();
        self.open += 1;
        overlaps
    }

    pub(crate) fn has_open(&self) -> bool {
        self.open > 0
    }

    /// Whether an attempt of this call, not of an earlier one, can still arrive.
    pub(crate) fn has_unanswered(&self) -> bool {
        self.has_open() || self.has_lost
    }

    fn can_still_arrive(&self) -> bool {
        self.has_unanswered() || self.follows_lost_call
    }

    /// Whether to send nothing until the open attempts have ended.
    pub(crate) fn awaits_open(&self) -> bool {
        self.has_open() && (self.class == Class::Once || self.has_stopped_asking())
    }

    fn has_stopped_asking(&self) -> bool {
        self.marked_refusals >= MAX_MARKED_REFUSALS
    }

    /// Records the failure of an attempt that [began](Self::begin).
    pub(crate) fn end(&mut self, failure: Failure, was_marked: bool) -> Verdict {
        self.open -= 1;
        self.has_lost |= failure.may_have_executed();
        let verdict = match failure {
            Failure::Problem(problem) if meaning(problem.code()).retry != Retry::SameId => {
                if self.is_completed_by(&problem) {
                    return Verdict::Final(Error::from(*problem));
                }
                self.refusal = Some(problem);
                self.marked_refusals += u32::from(was_marked);
                Verdict::FollowUp
            }
            retryable => {
                let verdict = retry_after(&retryable);
                if let Some(problem) = retryable.named_cause() {
                    self.named_cause = Some(Box::new(problem.clone()));
                }
                self.last = Some(retryable);
                verdict
            }
        };
        if self.class == Class::Once && self.has_lost {
            return Verdict::Final(self.give_up("this call is not sent twice"));
        }
        if self.has_stopped_asking() && !self.has_open() {
            return Verdict::Final(self.give_up("the refusal is not final"));
        }
        verdict
    }

    fn is_completed_by(&self, refusal: &Problem) -> bool {
        let is_final = refusal.is_final || refusal.replayed;
        self.class == Class::Read || is_final || !self.can_still_arrive()
    }

    /// Builds the call's error. `why` explains why retrying stopped.
    pub(crate) fn give_up(&self, why: &str) -> Error {
        if let Some(refusal) = &self.refusal {
            let refusal = Error::from(Problem::clone(refusal));
            if !self.can_still_arrive() {
                return refusal;
            }
            let message = format!("{refusal}; an earlier attempt got no reply and can still run");
            return Error::Unknown { message };
        }
        let timed_out = Failure::Lost(Lost::TimedOut);
        let last = if self.has_open() { Some(&timed_out) } else { self.last.as_ref() };
        let message = match last {
            None => why.to_owned(),
            Some(Failure::Problem(problem)) => format!("{}; {why}", problem.sentence()),
            Some(Failure::Lost(lost)) => format!("{}; {why}", self.describe(*lost)),
        };
        match last {
            _ if self.can_still_arrive() => Error::Unknown { message },
            Some(Failure::Problem(problem)) if problem.code() == Code::Overloaded => {
                let retry_after = Duration::from_millis(problem.retry_after_ms);
                Error::Overloaded { retry_after, message }
            }
            None => Error::DeadlineExceeded { message },
            Some(_) => Error::Unavailable { message },
        }
    }

    fn describe(&self, lost: Lost) -> String {
        let ending = match lost {
            Lost::NotSent => "no connection",
            Lost::Broken => "connection lost",
            Lost::TimedOut => "request timed out",
        };
        match &self.named_cause {
            Some(cause) => format!("{ending}; an earlier attempt failed: {}", cause.sentence()),
            None => ending.to_owned(),
        }
    }
}

fn retry_after(failure: &Failure) -> Verdict {
    match failure {
        Failure::Lost(_) => Verdict::Again { after: Duration::ZERO, leader: None },
        Failure::Problem(problem) => Verdict::Again {
            after: Duration::from_millis(problem.retry_after_ms),
            leader: problem.leader.clone(),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(code: Code) -> Failure {
        Problem { retry_after_ms: 7, ..Problem::new(code, "because") }.into()
    }

    fn command() -> Attempts {
        Attempts::new(Class::Id, false)
    }

    /// Makes one more attempt, which fails.
    fn fail(attempts: &mut Attempts, failure: Failure) -> Verdict {
        let is_marked = attempts.begin();
        attempts.end(failure, is_marked)
    }

    fn refusal_codes() -> impl Iterator<Item = Code> {
        proto::code::TABLE.iter().filter(|row| row.retry != Retry::SameId).map(|row| row.code)
    }

    #[test]
    fn only_retryable_codes_are_retried() {
        for row in proto::code::TABLE {
            let again = matches!(fail(&mut command(), problem(row.code)), Verdict::Again { .. });
            assert_eq!(again, row.retry == Retry::SameId, "{}", row.name);
        }
    }

    #[test]
    fn transport_errors_count_as_lost_replies() {
        use h2::Reason;
        for reason in [Reason::NO_ERROR, Reason::INTERNAL_ERROR, Reason::ENHANCE_YOUR_CALM] {
            let status = tonic::Status::from_error(Box::new(h2::Error::from(reason)));
            let code = status.code();
            let failure = Failure::from(status);
            assert!(matches!(failure, Failure::Lost(Lost::Broken)), "{code:?}: {failure:?}");
        }
        let answered = Failure::from(tonic::Status::internal("a defect"));
        assert!(matches!(answered, Failure::Problem(problem) if problem.code() == Code::Internal));
    }

    #[test]
    fn a_call_that_was_never_sent_did_not_happen() {
        let mut attempts = command();
        fail(&mut attempts, Failure::Lost(Lost::NotSent));
        fail(&mut attempts, problem(Code::NotLeader));
        assert!(matches!(attempts.give_up("late"), Error::Unavailable { .. }));
        assert!(matches!(command().give_up("late"), Error::DeadlineExceeded { .. }));
    }

    #[test]
    fn one_lost_answer_leaves_the_outcome_unknown_whatever_comes_later() {
        for lost in [Failure::Lost(Lost::Broken), Failure::Lost(Lost::TimedOut)] {
            let mut attempts = command();
            fail(&mut attempts, lost);
            fail(&mut attempts, problem(Code::Overloaded));
            assert!(matches!(attempts.give_up("late"), Error::Unknown { .. }));
        }
    }

    #[test]
    fn unknown_outcome_carries_over_from_an_earlier_call() {
        let mut attempts = Attempts::new(Class::Id, true);
        fail(&mut attempts, Failure::Lost(Lost::NotSent));
        assert!(matches!(attempts.give_up("late"), Error::Unknown { .. }));
        assert!(!attempts.has_unanswered(), "this call has lost no attempt");
    }

    #[test]
    fn no_code_settles_a_lost_attempt_unless_it_is_final() {
        for code in refusal_codes() {
            let mut attempts = Attempts::new(Class::Id, true);
            assert!(matches!(fail(&mut attempts, problem(code)), Verdict::FollowUp), "{code:?}");
            let Verdict::Final(Error::Unknown { message }) = fail(&mut attempts, problem(code))
            else {
                panic!("{code:?} has settled a lost attempt");
            };
            let ending = "because; an earlier attempt got no reply and can still run";
            assert!(message.ends_with(ending), "{message}");
        }
    }

    /// Two open attempts, of which the second is marked as resent.
    fn overlapping(class: Class) -> Attempts {
        let mut attempts = Attempts::new(class, false);
        assert_eq!([attempts.begin(), attempts.begin()], [false, true]);
        attempts
    }

    #[test]
    fn a_final_or_replayed_refusal_completes_a_call_and_so_does_any_reply_to_a_read() {
        for code in refusal_codes() {
            let stored = Problem { is_final: true, ..Problem::new(code, "") };
            let replayed = Problem { replayed: true, ..Problem::new(code, "") };
            let cases = [
                (Class::Id, stored.into()),
                (Class::Precondition, replayed.into()),
                (Class::Read, problem(code)),
            ];
            for (class, refusal) in cases {
                let verdict = overlapping(class).end(refusal, true);
                assert!(matches!(verdict, Verdict::Final(error) if error.code() == code));
            }
        }
    }

    #[test]
    fn after_two_marked_refusals_the_open_attempt_decides() {
        let endings = [
            (Failure::Lost(Lost::NotSent), Code::HoldNotConfirmed),
            (problem(Code::NotLeader), Code::HoldNotConfirmed),
            (problem(Code::UnknownHold), Code::UnknownHold),
            (Failure::Lost(Lost::Broken), Code::UnknownOutcome),
        ];
        for (ending, expected) in endings {
            let mut attempts = overlapping(Class::Id);
            attempts.end(problem(Code::HoldNotConfirmed), true);
            assert!(!attempts.awaits_open());
            fail(&mut attempts, problem(Code::HoldNotConfirmed));
            assert!(attempts.awaits_open());
            let verdict = attempts.end(ending, false);
            assert!(matches!(verdict, Verdict::Final(error) if error.code() == expected));
        }
    }

    #[test]
    fn an_unmarked_refusal_is_final_only_if_the_later_attempt_did_not_execute() {
        for (later, expected) in [(Lost::NotSent, true), (Lost::Broken, false)] {
            let mut attempts = overlapping(Class::Id);
            attempts.end(Failure::Lost(later), true);
            let verdict = attempts.end(problem(Code::SeatTaken), false);
            assert_eq!(matches!(verdict, Verdict::Final(_)), expected);
        }
    }

    #[test]
    fn an_open_attempt_leaves_the_outcome_unknown() {
        let mut attempts = overlapping(Class::Id);
        attempts.end(problem(Code::Overloaded), true);
        assert!(matches!(attempts.give_up("late"), Error::Unknown { .. }));
    }

    #[test]
    fn an_attempt_without_a_reply_does_not_hide_the_cause_that_a_node_has_named() {
        let mut attempts = Attempts::new(Class::Read, false);
        fail(&mut attempts, problem(Code::Overloaded));
        fail(&mut attempts, Problem::new(Code::NotLeader, "ask node 2").into());
        attempts.begin();
        let expected = "request timed out; an earlier attempt failed: because; late";
        let interrupted = attempts.give_up("late").to_string();
        assert!(interrupted.ends_with(expected), "{interrupted}");
        attempts.end(Failure::Lost(Lost::TimedOut), false);
        assert_eq!(attempts.give_up("late").to_string(), interrupted);
    }

    #[test]
    fn overload_names_its_delay() {
        let mut attempts = command();
        let verdict = fail(&mut attempts, problem(Code::Overloaded));
        let seven = Duration::from_millis(7);
        assert!(matches!(verdict, Verdict::Again { after, .. } if after == seven));
        let error = attempts.give_up("late");
        assert!(matches!(error, Error::Overloaded { retry_after, .. } if retry_after == seven));
    }
}
