//! `[edge.waitlist]`

use serde::Deserialize;

use super::sections::section;

section!(Waitlist {});
