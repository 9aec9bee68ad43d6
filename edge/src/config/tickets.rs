//! `[edge.tickets]`

use serde::Deserialize;

use super::sections::section;

section!(Tickets {});
