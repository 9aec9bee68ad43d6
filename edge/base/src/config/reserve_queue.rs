//! `[edge.reserve_queue]`

use std::num::NonZeroU32;

use serde::Deserialize;

use super::sections::{positive, section};

section!(ReserveQueue {
    // Queued requests of all processes together. More get 503 `OVERLOADED`.
    capacity: NonZeroU32 = positive::<10_000>(),
    // Requests of one organisation that run at a time.
    batch_size: NonZeroU32 = positive::<128>(),
    // A request that has waited longer than this fails with `OVERLOADED`.
    max_wait_s: NonZeroU32 = positive::<300>(),
});
