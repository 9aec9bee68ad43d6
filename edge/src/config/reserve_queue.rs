//! `[edge.reserve_queue]`

use serde::Deserialize;

use super::sections::section;

section!(ReserveQueue {});
