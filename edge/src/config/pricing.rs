//! `[edge.pricing]`

use serde::Deserialize;

use super::sections::section;

section!(Pricing {});
