//! Commands on their way to a shard.
//!
//! They cross threads in the encoding of the log, in one buffer. The shard borrows from it for the
//! pre-check, and copies the bytes into the log entry.

use std::ops::Range;

use crate::ids::TripId;
use crate::request::{Answer, CommandRequest, Failure, Waiter};
use crate::seat_map::codec::{self, Layouts};
use crate::seat_map::{Command, CommandRef, OpRef};

/// Encoded size of a typical hold, for preallocation.
const USUAL_COMMAND_BYTES: usize = 64;

/// Commands for one shard, in order.
#[doc(hidden)]
#[derive(Default)]
pub struct CommandBatch {
    pub(super) requests: Vec<Queued>,
    /// One for each request.
    pub(super) waiters: Vec<Waiter>,
    pub(super) bytes: Vec<u8>,
    /// Whether its sales run although the cluster is closed.
    pub while_closed: bool,
}

/// A [`CommandRequest`] in a batch.
pub(super) struct Queued {
    pub(super) trip: TripId,
    pub(super) payload: Payload,
    pub(super) resent: bool,
    pub(super) is_checkout: bool,
    pub(super) wanted_until_ms: u64,
}

pub(super) enum Payload {
    /// Its place in the batch's buffer.
    Encoded(Range<usize>),
    /// The encoding depends on the shard's layouts, or exceeds a limit.
    Unencoded(Box<Command>),
}

impl CommandBatch {
    pub fn with_capacity(commands: usize) -> Self {
        Self {
            requests: Vec::with_capacity(commands),
            waiters: Vec::with_capacity(commands),
            bytes: Vec::with_capacity(commands * USUAL_COMMAND_BYTES),
            while_closed: false,
        }
    }

    /// The arguments are the fields of a [`CommandRequest`].
    pub fn push(
        &mut self,
        trip: TripId,
        command: &CommandRef<'_>,
        waiter: Waiter,
        resent: bool,
        wanted_until_ms: u64,
    ) {
        let body = &command.body;
        let start = self.bytes.len();
        let depends_on_shard = matches!(body.op, OpRef::Open(_) | OpRef::Manage(_));
        let payload = if depends_on_shard || command.check_readable().is_err() {
            Payload::Unencoded(command.to_command().into())
        } else {
            codec::put_command(&mut self.bytes, command, Layouts::ByDigest);
            Payload::Encoded(start..self.bytes.len())
        };
        let is_checkout = body.is_checkout();
        self.requests.push(Queued { trip, payload, resent, is_checkout, wanted_until_ms });
        self.waiters.push(waiter);
    }

    /// Answers every command without running it.
    pub fn refuse(self, failure: Failure) {
        self.waiters.into_iter().for_each(|waiter| waiter.answer(Answer::Failed(failure)));
    }

    /// Removes the matching commands and returns their waiters.
    pub(super) fn remove(&mut self, matches: impl Fn(&Queued) -> bool) -> Vec<Waiter> {
        let mut requests = self.requests.iter();
        let removed =
            self.waiters.extract_if(.., |_| requests.next().is_some_and(&matches)).collect();
        self.requests.retain(|request| !matches(request));
        // The mailbox counts commands, so the remaining ones must not retain the others' memory.
        let old = std::mem::take(&mut self.bytes);
        for request in &mut self.requests {
            if let Payload::Encoded(range) = &mut request.payload {
                let start = self.bytes.len();
                self.bytes.extend_from_slice(&old[range.clone()]);
                *range = start..self.bytes.len();
            }
        }
        self.requests.shrink_to_fit();
        self.waiters.shrink_to_fit();
        removed
    }
}

impl FromIterator<CommandRequest> for CommandBatch {
    fn from_iter<I: IntoIterator<Item = CommandRequest>>(requests: I) -> Self {
        let mut batch = Self::default();
        for CommandRequest { trip, command, waiter, resent, wanted_until_ms } in requests {
            batch.push(trip, &command.borrowed(), waiter, resent, wanted_until_ms);
        }
        batch
    }
}

impl Payload {
    /// `bytes` is the buffer of its batch.
    #[inline]
    pub(super) fn read<'a>(&'a self, bytes: &'a [u8], into: &mut CommandRef<'a>) {
        match self {
            Self::Encoded(range) => codec::read_command(&bytes[range.clone()], &|_| None, into)
                .expect("only readable commands are encoded"),
            Self::Unencoded(command) => *into = command.borrowed(),
        }
    }
}
