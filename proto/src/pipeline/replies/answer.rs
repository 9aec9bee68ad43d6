//! Lazily decoded replies.

use std::fmt;

use super::key;
use super::problem::{is_problem, problem};
use crate::pb::pipeline_reply::Reply;
use crate::pb::{Code, Problem};

/// Maximum size of a refusal stored in encoded form. Fits two conflicting seats with two
/// alternatives, or one with four.
pub(super) const MAX_TAKEN_BYTES: usize = 63;

/// A node's reply to a command.
///
/// [`Answer::refusal`] checks the outcome cheaply. [`Answer::into_reply`] decodes the full reply.
#[derive(Clone, Debug)]
pub enum Answer {
    /// A [`Code::SeatTaken`] refusal, decoded on demand. Almost all replies on a sold-out trip are
    /// of this kind, and few callers need the details. A larger refusal arrives as a
    /// [`Reply::Problem`] instead.
    Taken(Taken),
    /// A fully decoded reply.
    Reply(Reply),
}

impl Answer {
    /// The error code, or `None` if the command succeeded.
    #[must_use]
    pub fn refusal(&self) -> Option<Code> {
        match self {
            Self::Taken(_) => Some(Code::SeatTaken),
            Self::Reply(Reply::Problem(problem)) => Some(problem.code()),
            Self::Reply(_) => None,
        }
    }

    /// Decodes the full reply.
    #[must_use]
    pub fn into_reply(self) -> Reply {
        match self {
            Self::Taken(taken) => Reply::Problem(taken.problem().into()),
            Self::Reply(reply) => reply,
        }
    }
}

impl From<Reply> for Answer {
    fn from(reply: Reply) -> Self {
        Self::Reply(reply)
    }
}

/// An encoded [`Code::SeatTaken`] refusal.
#[derive(Clone, Copy)]
pub struct Taken {
    /// Length of the used prefix of `bytes`.
    length: u8,
    /// Validated, so [`problem`] always decodes them.
    bytes: [u8; MAX_TAKEN_BYTES],
}

impl Taken {
    /// Returns `None` if the problem has another code, is too long, or needs prost to decode.
    pub(super) fn new(problem: &[u8]) -> Option<Self> {
        const BEGIN: [u8; 2] = [key::CODE as u8, Code::SeatTaken as u8];
        let mut bytes = [0; MAX_TAKEN_BYTES];
        let kept = bytes.get_mut(..problem.len())?;
        if !problem.starts_with(&BEGIN) || !is_problem(problem) {
            return None;
        }
        kept.copy_from_slice(problem);
        Some(Self { length: problem.len() as u8, bytes })
    }

    /// Decodes the refusal. The result is not cached.
    #[must_use]
    pub fn problem(&self) -> Problem {
        problem(&self.bytes[..self.length.into()]).expect("validated in `Taken::new`")
    }
}

impl fmt::Debug for Taken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.problem().fmt(f)
    }
}
