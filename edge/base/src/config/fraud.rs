//! `[edge.fraud]`

use std::num::NonZeroU32;

use secrecy::SecretString;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::sections::{positive, section};
use crate::text_enum;

section!(Fraud {
    // The most unpaid places that one buyer can have on one trip. It does not apply to staff, nor
    // to an organisation that has set its own limit `unpaid_tickets`.
    unpaid_places_per_trip: NonZeroU32 = positive::<20>(),
    // The URL of a risk hook that decides about paid orders. Redirects are not followed.
    hook_url: Option<SecretString> = None,
    // Required with `hook_url`: `whsec_` and 24 to 64 bytes in base64. Signs the hook's requests.
    hook_secret: Option<SecretString> = None,
    // The deadline of a call to the hook. Keep it below `saga.step_timeout_ms`.
    hook_timeout_ms: NonZeroU32 = positive::<2000>(),
    // The decision after a timeout, an error status or an invalid answer: `allow`, `review` or
    // `deny`.
    on_hook_error: Decision = Decision::Review,
    // A review that is not decided within this time, or by the first departure, ends in a refund.
    review_timeout_s: NonZeroU32 = positive::<86_400>(),
});

/// Ordered by severity. The most severe decision about an order applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = RiskDecision)]
pub enum Decision {
    Allow,
    Review,
    Deny,
}
text_enum!(Decision);
