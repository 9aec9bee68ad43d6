//! The error of an optional field that is checked without the trip.

use std::fmt;

use proto::ids::is_ascii_from;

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
    pub(super) fn not_a_hold() -> Self {
        Self { field: "options", reason: "apply only to holds".into() }
    }

    #[inline]
    pub(crate) fn check_text(field: &'static str, text: &str, max: usize) -> Result<(), Self> {
        match text.len() <= max && is_ascii_from(b' ', text) {
            true => Ok(()),
            false => Self::check_characters(field, text, max),
        }
    }

    #[cold]
    fn check_characters(field: &'static str, text: &str, max: usize) -> Result<(), Self> {
        if text.len() > max || text.contains(char::is_control) {
            let reason = format!("must be at most {max} bytes, without control characters");
            return Err(Self { field, reason });
        }
        Ok(())
    }
}

// Refusals can store this text; see `stored_wording.rs` before changing it.
impl fmt::Display for InvalidOption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.field, self.reason)
    }
}

impl std::error::Error for InvalidOption {}
