//! Optional fields of a hold, stored as protobuf.
//!
//! A field added to [`HoldOptions`] is logged, fingerprinted and snapshotted without further code.
//! Tags are never reused, and each release that adds fields needs a new [`ClusterVersion`].

use std::fmt;

use super::limits::MAX_CHANNEL_NAME_BYTES;
use super::version::ClusterVersion;

/// Fits the order ids of payment providers, and bounds the memory per hold.
const MAX_REFERENCE_BYTES: usize = 128;

/// Optional fields of a hold. They stay with it when it is confirmed or ends.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct HoldOptions {
    /// The caller's order number. It need not be unique.
    #[prost(string, tag = "1")]
    pub reference: String,
    /// The sales channel; empty for general sale.
    #[prost(string, tag = "2")]
    pub channel: String,
    /// Bits of the restricted attributes that the buyer is entitled to.
    #[prost(uint32, tag = "3")]
    pub entitlements: u32,
    /// Whether the hold is exempt from the rule `close_at_departure`.
    #[prost(bool, tag = "4")]
    pub after_departure: bool,
}

impl HoldOptions {
    pub(crate) const NONE: &Self = &Self {
        reference: String::new(),
        channel: String::new(),
        entitlements: 0,
        after_departure: false,
    };

    /// Whether no field is set.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The lowest cluster version that knows every field that is set.
    pub(super) fn min_version(&self) -> ClusterVersion {
        let Self { reference: _, channel, entitlements, after_departure } = self;
        if *after_departure {
            ClusterVersion::V4
        } else if channel.is_empty() && *entitlements == 0 {
            ClusterVersion::V2
        } else {
            ClusterVersion::V3
        }
    }

    /// Checks the lengths and characters of the texts.
    pub fn validate(&self) -> Result<(), InvalidOption> {
        let Self { reference, channel, entitlements: _, after_departure: _ } = self;
        InvalidOption::check_text("reference", reference, MAX_REFERENCE_BYTES)?;
        InvalidOption::check_text("channel", channel, MAX_CHANNEL_NAME_BYTES)
    }
}

/// An option that is malformed or does not apply to its command.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct InvalidOption {
    /// The name of the field.
    pub field: &'static str,
    /// The rule that it violates.
    pub reason: String,
}

impl InvalidOption {
    pub(super) fn check_text(field: &'static str, text: &str, max: usize) -> Result<(), Self> {
        if text.len() > max || text.contains(char::is_control) {
            let reason = format!("must be at most {max} bytes, without control characters");
            return Err(Self { field, reason });
        }
        Ok(())
    }
}

impl fmt::Display for InvalidOption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.field, self.reason)
    }
}

impl std::error::Error for InvalidOption {}
