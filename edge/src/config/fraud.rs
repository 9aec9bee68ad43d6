//! `[edge.fraud]`

use serde::Deserialize;

use super::sections::section;

section!(Fraud {});
