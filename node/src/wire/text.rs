//! Validates names and display text.
//!
//! These checks run on requests only. Logs and snapshots may hold older text that would fail them.

use proto::pb::{Code, Problem};

/// Rejects control characters in a title, stop name or reason.
pub(super) fn check_text(text: &str, field: impl FnOnce() -> String) -> Result<(), Problem> {
    if text.contains(char::is_control) {
        return Err(Problem::invalid(field(), "must not contain control characters"));
    }
    Ok(())
}

/// Applies the character rules of layout files to a seat or zone name.
pub(super) fn check_name(name: &str, field: impl FnOnce() -> String) -> Result<(), Problem> {
    if name.contains(char::is_control) || name.trim() != name {
        let message = "a name must not contain control characters, or begin or end with a space";
        return Err(Problem { field: field(), ..Problem::new(Code::InvalidLayout, message) });
    }
    Ok(())
}
