//! `[edge.fraud]`

use std::num::NonZeroU32;

use secrecy::SecretString;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::sections::{positive, section};
use crate::text_enum;

section!(Fraud {
    hook_url: Option<SecretString> = None,
    hook_secret: Option<SecretString> = None,
    hook_timeout_ms: NonZeroU32 = positive::<2000>(),
    on_hook_error: Decision = Decision::Review,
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
