//! Allocation-free encoding and decoding of confirm and release commands. The wire format is an
//! ordinary `PipelineCommand`.

use crate::pb::{ConfirmRequest, ReleaseRequest};
use crate::pipeline::Envelope;
use crate::pipeline::fields::{Fields, Writer};

/// A borrowed `ConfirmRequest` or `ReleaseRequest` without `if_revision`. Converting a request that
/// has one panics, rather than drop the check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HoldEnd<'a> {
    /// The trip id.
    pub trip_id: &'a str,
    /// The 16-byte hold id.
    pub hold_id: &'a [u8],
    /// The 16-byte command id. If empty, the node derives it from the other fields.
    pub command_id: &'a [u8],
    /// How the hold ends.
    pub ending: Ending,
}

/// How a hold ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// Confirms the hold.
    Confirm {
        /// The expected fencing token, or 0 to skip the check.
        fence: u64,
        /// A `LatePolicy` value, or 0 for the trip's policy.
        late: i32,
    },
    /// Releases the hold.
    Release,
}

/// Protobuf field keys.
mod key {
    const VARINT: u64 = 0;
    const BYTES: u64 = 2;
    pub(super) const CONFIRM: u64 = 7 << 3 | BYTES;
    pub(super) const RELEASE: u64 = 8 << 3 | BYTES;
    pub(super) const TRIP_ID: u64 = 1 << 3 | BYTES;
    pub(super) const HOLD_ID: u64 = 2 << 3 | BYTES;
    pub(super) const COMMAND_ID: u64 = 3 << 3 | BYTES;
    pub(super) const FENCE: u64 = 4 << 3 | VARINT;
    pub(super) const LATE: u64 = 5 << 3 | VARINT;
}

impl<'a> HoldEnd<'a> {
    /// Decodes a `PipelineCommand`. Returns `None` for other commands, malformed input, and
    /// unknown, duplicate or out-of-order fields. The caller must then decode it with prost.
    #[must_use]
    #[inline]
    pub fn read(command: &'a [u8]) -> Option<(Envelope, Self)> {
        Envelope::read_around(command, |command| {
            let confirms = command.has(key::CONFIRM);
            if !confirms && !command.has(key::RELEASE) {
                return None;
            }
            let mut request = Fields::of(command.content()?);
            let end = Self {
                trip_id: request.text(key::TRIP_ID)?,
                hold_id: request.bytes(key::HOLD_ID)?,
                command_id: request.bytes(key::COMMAND_ID)?,
                ending: match confirms {
                    true => Ending::Confirm {
                        fence: request.number(key::FENCE)?,
                        late: request.number(key::LATE)? as i32,
                    },
                    false => Ending::Release,
                },
            };
            request.end().map(|()| end)
        })
    }

    /// An upper bound on the bytes written by [`HoldEnd::write`].
    #[must_use]
    #[inline]
    pub fn max_bytes(&self) -> usize {
        // Four keys with five-byte lengths, plus two varint fields.
        const FIXED: usize = 4 * 6 + 2 * 11;
        FIXED + self.trip_id.len() + self.hold_id.len() + self.command_id.len()
    }

    /// Writes the `PipelineCommand` fields that are not part of the [`Envelope`].
    #[inline]
    pub fn write(&self, into: &mut Writer<'_>) {
        let Self { trip_id, hold_id, command_id, ending } = *self;
        let request = into.begin(match ending {
            Ending::Confirm { .. } => key::CONFIRM,
            Ending::Release => key::RELEASE,
        });
        into.bytes(key::TRIP_ID, trip_id.as_bytes());
        into.bytes(key::HOLD_ID, hold_id);
        into.bytes(key::COMMAND_ID, command_id);
        if let Ending::Confirm { fence, late } = ending {
            into.number(key::FENCE, fence);
            into.number(key::LATE, i64::from(late).cast_unsigned());
        }
        into.end(request);
    }
}

const NO_REVISION: &str = "a HoldEnd cannot carry if_revision; send the request as a Command";

impl<'a> From<&'a ConfirmRequest> for HoldEnd<'a> {
    fn from(request: &'a ConfirmRequest) -> Self {
        let ConfirmRequest { trip_id, hold_id, command_id, fence, late, if_revision } = request;
        assert_eq!(*if_revision, 0, "{NO_REVISION}");
        let ending = Ending::Confirm { fence: *fence, late: *late };
        Self { trip_id, hold_id, command_id, ending }
    }
}

impl<'a> From<&'a ReleaseRequest> for HoldEnd<'a> {
    fn from(request: &'a ReleaseRequest) -> Self {
        let ReleaseRequest { trip_id, hold_id, command_id, if_revision } = request;
        assert_eq!(*if_revision, 0, "{NO_REVISION}");
        Self { trip_id, hold_id, command_id, ending: Ending::Release }
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;
    use crate::pb::{CancelRequest, PipelineCommand, pipeline_command::Command};
    use crate::pipeline::fields::with_unknown_field;

    fn commands() -> Vec<PipelineCommand> {
        let confirm = |trip: &str, id_bytes, fence, late| {
            let hold_id = vec![9; 16].into();
            let command_id = vec![3; id_bytes].into();
            Command::Confirm(ConfirmRequest {
                trip_id: trip.into(),
                hold_id,
                command_id,
                fence,
                late,
                if_revision: 0,
            })
        };
        let release = |trip: &str, id_bytes| {
            let hold_id = vec![9; 16].into();
            let command_id = vec![3; id_bytes].into();
            Command::Release(ReleaseRequest {
                trip_id: trip.into(),
                hold_id,
                command_id,
                if_revision: 0,
            })
        };
        let commands = [
            confirm("coach-101", 16, 7 << 20, 2),
            confirm("é", 0, 0, 0),
            confirm(&"x".repeat(130), 130, u64::MAX, -1),
            Command::Confirm(ConfirmRequest::default()),
            release("coach-101", 16),
            release("", 0),
            Command::Release(ReleaseRequest::default()),
        ];
        let whole = |(n, command): (u32, Command)| PipelineCommand {
            tag: n * 100,
            timeout_ms: n / 2 * 5_000,
            resent: n % 2 == 1,
            command: Some(command),
            ..Default::default()
        };
        (0..).zip(commands).map(whole).collect()
    }

    /// The expected fast-path result for a message decoded by prost.
    fn borrowed(message: &PipelineCommand) -> Option<(Envelope, HoldEnd<'_>)> {
        let end = match message.command.as_ref()? {
            Command::Confirm(confirm) => confirm.into(),
            Command::Release(release) => release.into(),
            _ => return None,
        };
        let PipelineCommand { tag, timeout_ms, resent, .. } = *message;
        Some((Envelope { tag, timeout_ms, resent }, end))
    }

    #[test]
    fn encoding_and_decoding_match_prost() {
        for message in commands() {
            let bytes = message.encode_to_vec();
            let (envelope, end) = HoldEnd::read(&bytes).expect("it ends a hold");
            assert_eq!(Some((envelope, end)), borrowed(&message));
            let mut written = Vec::new();
            crate::pipeline::fields::append(&mut written, |into| end.write(into));
            assert!(written.len() <= end.max_bytes());
            let bare = PipelineCommand { command: message.command, ..Default::default() };
            assert_eq!(written, bare.encode_to_vec());
        }
    }

    /// Any input that the fast path accepts must decode identically with prost.
    #[test]
    fn corrupt_input_matches_prost_or_falls_back() {
        for bytes in commands().iter().map(PipelineCommand::encode_to_vec) {
            for damaged in crate::pipeline::fields::damaged(&bytes) {
                if let Some(read) = HoldEnd::read(&damaged) {
                    let whole =
                        PipelineCommand::decode(damaged.as_slice()).expect("prost reads it");
                    assert_eq!(borrowed(&whole), Some(read), "{damaged:?}");
                }
            }
        }
    }

    #[test]
    fn an_unknown_field_at_any_depth_falls_back_to_prost() {
        for (sample, path) in [(0, &[][..]), (0, &[7]), (4, &[8])] {
            let message = commands().remove(sample);
            let bytes = with_unknown_field(&message.encode_to_vec(), path);
            assert_eq!(HoldEnd::read(&bytes), None, "{path:?}");
            assert_eq!(PipelineCommand::decode(bytes.as_slice()), Ok(message));
        }
    }

    #[test]
    fn other_commands_are_left_to_prost() {
        let confirm = Command::Confirm(ConfirmRequest { if_revision: 3, ..Default::default() });
        let release = Command::Release(ReleaseRequest { if_revision: 3, ..Default::default() });
        let cancel = Command::Cancel(CancelRequest::default());
        for command in [Some(confirm), Some(release), Some(cancel), None] {
            let other = PipelineCommand { tag: 1, command, ..Default::default() };
            assert_eq!(HoldEnd::read(&other.encode_to_vec()), None);
        }
        let twice = [commands()[0].encode_to_vec(), commands()[4].encode_to_vec()].concat();
        assert_eq!(HoldEnd::read(&twice), None);
    }
}
