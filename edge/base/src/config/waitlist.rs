//! `[edge.waitlist]`

use std::num::NonZeroU32;

use serde::Deserialize;

use super::sections::{positive, section};

section!(Waitlist {
    offer_ttl_s: NonZeroU32 = positive::<1800>(),
    max_entries_per_user: NonZeroU32 = positive::<10>(),
    check_interval_s: NonZeroU32 = positive::<300>(),
});
