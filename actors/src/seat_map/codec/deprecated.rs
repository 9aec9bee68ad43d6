//! Deprecated API, implemented on the ordinary decoder.
#![expect(deprecated)]

use super::decode_command;
use crate::seat_map::commands::resolve::canonical::is_canonical;
use crate::seat_map::deprecated::PlainHold;
use crate::seat_map::encoding::error::DecodeError;
use crate::seat_map::model::CommandBody;

/// An encoded [`PlainHold`].
#[deprecated(note = "use `decode_command`")]
#[derive(Clone, Copy)]
pub struct LoggedHold<'a>(&'a [u8]);

impl<'a> LoggedHold<'a> {
    /// Returns `Some` if the bytes encode a hold in canonical form.
    pub fn find(command: &'a [u8]) -> Option<Self> {
        let body = decode_command(command, &|_| None).ok()?.body;
        (matches!(body, CommandBody::Hold(_)) && is_canonical(&body.borrowed()))
            .then_some(Self(command))
    }

    /// Decodes the hold.
    pub fn read(self) -> Result<PlainHold, DecodeError> {
        decode_command(self.0, &|_| None).map(PlainHold)
    }
}
