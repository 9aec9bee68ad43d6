//! `[edge.fraud]`

use std::num::NonZeroU32;

use secrecy::SecretString;
use serde::Deserialize;

use super::sections::{positive, section};
use crate::fraud::Decision;

section!(Fraud {
    hook_url: Option<SecretString> = None,
    hook_secret: Option<SecretString> = None,
    hook_timeout_ms: NonZeroU32 = positive::<2000>(),
    on_hook_error: Decision = Decision::Review,
    review_timeout_s: NonZeroU32 = positive::<86_400>(),
});
