//! The pins and intents on the parts of bundles, which the sale commands must respect.

pub(super) mod intents;
pub(super) mod pins;
