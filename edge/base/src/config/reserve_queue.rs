//! `[edge.reserve_queue]`

use std::num::NonZeroU32;

use serde::Deserialize;

use super::sections::{positive, section};

section!(ReserveQueue {
    capacity: NonZeroU32 = positive::<10_000>(),
    batch_size: NonZeroU32 = positive::<128>(),
    max_wait_s: NonZeroU32 = positive::<300>(),
});
