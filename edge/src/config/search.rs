//! `[edge.search]`

use serde::Deserialize;

use super::sections::section;

section!(Search {});
