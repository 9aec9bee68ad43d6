//! `[edge.waitlist]`

use std::num::NonZeroU32;

use serde::Deserialize;

use super::sections::{positive, section};

section!(Waitlist {
    // The time to pay for an offer, within the trip's limits for holds.
    offer_ttl_s: NonZeroU32 = positive::<1800>(),
    // Open entries of one user. More are refused with `TOO_MANY_WAITLISTS`.
    max_entries_per_user: NonZeroU32 = positive::<10>(),
    // How often an entry is compared with the cluster if the feed does not mention it.
    check_interval_s: NonZeroU32 = positive::<300>(),
});
