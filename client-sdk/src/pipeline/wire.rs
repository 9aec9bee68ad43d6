//! Command encoding and the pipeline's pass-through gRPC codec.

use std::cell::RefCell;

use bytes::{Buf, BufMut};
use proto::pb::pipeline_command::Command;
use proto::pipeline::enquire::EncodedEnquire;
use proto::pipeline::fields::append;
use proto::pipeline::hold_end::HoldEnd;
use proto::pipeline::seat_hold::SeatHold;
use proto::pipeline::{Envelope, Replies};
use tonic::Status;
use tonic::codec::{BufferSettings, Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};

/// Size of the encoder's first buffer, in bytes.
const BUFFER_BYTES: usize = 64 << 10;

/// A borrowed command for a [`Lane`](crate::Lane): a protobuf command, or an allocation-free
/// [`SeatHold`] or [`HoldEnd`].
#[derive(Clone, Copy, Debug)]
pub struct Sendable<'a> {
    pub(crate) command: CommandRef<'a>,
    pub(crate) sent_before: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum CommandRef<'a> {
    Any(&'a Command),
    /// The stream overrides the hold's `tag`, `timeout_ms` and `resent`.
    Seats(&'a SeatHold<'a>),
    End(&'a HoldEnd<'a>),
    Enquire(&'a EncodedEnquire),
}

impl<'a> From<&'a Command> for Sendable<'a> {
    fn from(command: &'a Command) -> Self {
        Self { command: CommandRef::Any(command), sent_before: false }
    }
}

impl<'a> From<&'a SeatHold<'a>> for Sendable<'a> {
    fn from(hold: &'a SeatHold<'a>) -> Self {
        Self { command: CommandRef::Seats(hold), sent_before: false }
    }
}

impl<'a> From<&'a HoldEnd<'a>> for Sendable<'a> {
    fn from(end: &'a HoldEnd<'a>) -> Self {
        Self { command: CommandRef::End(end), sent_before: false }
    }
}

impl<'a> Sendable<'a> {
    pub(crate) fn enquire(request: &'a EncodedEnquire) -> Self {
        Self { command: CommandRef::Enquire(request), sent_before: false }
    }

    /// Marks the command as a retry after an unknown outcome. The node then stores its result, even
    /// a refusal, and prefers it over new commands when shedding load.
    #[must_use]
    pub fn sent_before(self, sent_before: bool) -> Self {
        Self { sent_before, ..self }
    }

    /// Whether the command creates a hold.
    pub(crate) fn is_hold(self) -> bool {
        match self.command {
            CommandRef::Any(command) => matches!(
                command,
                Command::Hold(_) | Command::HoldBest(_) | Command::HoldQuantity(_)
            ),
            CommandRef::Seats(_) => true,
            CommandRef::End(_) | CommandRef::Enquire(_) => false,
        }
    }

    /// Calls `work` with the command's body. A protobuf command is always encoded by prost, so it
    /// keeps fields that the fast paths do not support.
    #[inline]
    pub(crate) fn with_body<T>(self, work: impl FnOnce(Body<'_>) -> T) -> T {
        thread_local! {
            /// Allows encoding outside the stream's lock.
            static SCRATCH: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
        }
        match self.command {
            CommandRef::Seats(hold) => work(Body::Seats(hold)),
            CommandRef::End(end) => work(Body::End(end)),
            CommandRef::Enquire(request) => work(Body::Enquire(request)),
            CommandRef::Any(command) => SCRATCH.with_borrow_mut(|bytes| {
                bytes.clear();
                command.encode(bytes);
                proto::trace::inject_into_command(bytes);
                work(Body::Encoded(bytes))
            }),
        }
    }
}

/// A command without its envelope. The fast-path variants are encoded directly into the message,
/// which costs about as much as copying them.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Body<'a> {
    Encoded(&'a [u8]),
    Seats(&'a SeatHold<'a>),
    End(&'a HoldEnd<'a>),
    Enquire(&'a EncodedEnquire),
}

impl Body<'_> {
    /// An upper bound on the encoded size.
    pub(crate) fn max_bytes(self) -> usize {
        match self {
            Self::Encoded(bytes) => bytes.len(),
            Self::Seats(hold) => hold.max_bytes(),
            Self::End(end) => end.max_bytes(),
            Self::Enquire(request) => request.max_bytes(),
        }
    }
}

/// Appends one entry of `PipelineRequest.commands`.
pub(crate) fn put_command(envelope: Envelope, body: Body<'_>, into: &mut Vec<u8>) {
    append(into, move |into| {
        envelope.write_around(into, |into| match body {
            Body::Encoded(bytes) => into.encoded(bytes),
            Body::Seats(hold) => hold.write(into),
            Body::End(end) => end.write(into),
            Body::Enquire(request) => request.write(into),
        });
    });
}

/// Passes encoded messages through unchanged.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PipelineCodec;

impl Codec for PipelineCodec {
    type Encode = Vec<u8>;
    type Decode = Replies;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for PipelineCodec {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, item: Vec<u8>, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        into.put_slice(&item);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(BUFFER_BYTES, BUFFER_BYTES)
    }
}

impl Decoder for PipelineCodec {
    type Item = Replies;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Replies>, Status> {
        Ok(Some(from.copy_to_bytes(from.remaining()).into()))
    }

    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(BUFFER_BYTES, BUFFER_BYTES)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use prost::Message as _;
    use proto::pb::{HoldRequest, Legs, PipelineCommand, PipelineRequest, ReleaseRequest};
    use proto::pipeline::Commands;

    #[test]
    fn encoded_commands_decode_with_prost() {
        let hold = HoldRequest {
            trip_id: "trip-1".into(),
            hold_id: vec![7; 16].into(),
            seat_numbers: vec![1, 2, 3],
            ttl_ms: 5_000,
            ..Default::default()
        };
        let release = ReleaseRequest { trip_id: "x".repeat(300), ..Default::default() };
        let commands = [(1, Command::Hold(hold)), (0x0fff_ffff, Command::Release(release))];
        let mut message = Vec::new();
        for (tag, command) in &commands {
            let envelope = Envelope { tag: *tag, timeout_ms: 300, resent: *tag == 1 };
            Sendable::from(command).with_body(|body| put_command(envelope, body, &mut message));
        }
        let read = PipelineRequest::decode(message.as_slice()).unwrap();
        let expected = commands.map(|(tag, command)| PipelineCommand {
            tag,
            timeout_ms: 300,
            resent: tag == 1,
            command: Some(command),
            ..Default::default()
        });
        assert_eq!(read.commands, expected);
    }

    #[test]
    fn a_release_decodes_on_the_fast_path() {
        let trip_id = "trip-1".into();
        let hold_id = vec![7; 16].into();
        let release =
            ReleaseRequest { trip_id, hold_id, command_id: vec![8; 16].into(), if_revision: 0 };
        let command = Command::Release(release.clone());
        let borrowed = HoldEnd::from(&release);
        for sendable in [Sendable::from(&command), Sendable::from(&borrowed)] {
            let mut message = Vec::new();
            let envelope = Envelope { tag: 9, timeout_ms: 300, resent: true };
            sendable.with_body(|body| put_command(envelope, body, &mut message));
            let commands = Commands::from(Bytes::from(message));
            let read = commands.pieces().next().and_then(Result::ok).and_then(HoldEnd::read);
            assert_eq!(read, Some((envelope, borrowed)));
        }
    }

    /// Covers both input forms, with and without `resent`.
    #[test]
    fn a_hold_by_numbers_decodes_on_the_fast_path() {
        let hold = HoldRequest {
            trip_id: "trip-1".into(),
            hold_id: vec![7; 16].into(),
            buyer_id: "ann".into(),
            seat_numbers: vec![1],
            legs: Some(Legs { from: 0, to: 2 }),
            ttl_ms: 5_000,
            ..Default::default()
        };
        let command = Command::Hold(hold);
        let borrowed = SeatHold {
            trip_id: "trip-1",
            hold_id: [7; 16],
            buyer_id: "ann",
            packed_seats: &[1],
            legs: Some((0, 2)),
            ttl_ms: 5_000,
            ..Default::default()
        };
        for sendable in [Sendable::from(&command), Sendable::from(&borrowed)] {
            for resent in [false, true] {
                let mut message = Vec::new();
                let envelope = Envelope { tag: 9, timeout_ms: 300, resent };
                sendable.with_body(|body| put_command(envelope, body, &mut message));
                let commands = Commands::from(Bytes::from(message));
                let read = commands.pieces().next().and_then(Result::ok).and_then(SeatHold::read);
                let expected = SeatHold { tag: 9, timeout_ms: 300, resent, ..borrowed };
                assert_eq!(read, Some(expected));
            }
        }
    }
}
