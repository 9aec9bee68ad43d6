//! The id of a plan, as `--dry-run` prints it and `--plan` takes it.

use crate::base::value::non_zero;

/// Parses a plan id. Refuses 0, which would skip the check.
pub(crate) fn parse_id(text: &str) -> Result<u64, &'static str> {
    u64::from_str_radix(text, 16)
        .ok()
        .and_then(non_zero)
        .ok_or("expected the id that --dry-run printed")
}

pub(crate) fn id_text(id: u64) -> String {
    format!("{id:016x}")
}
