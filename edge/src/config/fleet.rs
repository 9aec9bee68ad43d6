//! `[edge.fleet]`

use serde::Deserialize;

use super::sections::section;

section!(Fleet {});
