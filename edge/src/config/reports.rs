//! `[edge.reports]`

use serde::Deserialize;

use super::sections::section;

section!(Reports {});
