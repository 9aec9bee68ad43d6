//! Former names, kept so that existing code compiles.

use std::time::Duration;

/// Renamed to [`crate::SNAPSHOT_TIMEOUT`].
#[deprecated(note = "use `SNAPSHOT_TIMEOUT`")]
pub const SNAPSHOT_PATIENCE: Duration = crate::SNAPSHOT_TIMEOUT;
