//! `[edge.tickets]`

use std::num::NonZeroU32;
use std::path::PathBuf;

use serde::Deserialize;

use super::sections::{positive, section};

const SYSTEM_FONTS: [&str; 4] =
    ["/usr/share/fonts", "/usr/local/share/fonts", "/System/Library/Fonts", "/Library/Fonts"];

section!(Tickets {
    storage: Option<String> = None,
    storage_timeout_ms: NonZeroU32 = positive::<10_000>(),
    redirect: bool = false,
    link_ttl_s: NonZeroU32 = positive::<604_800>(),
    grace_s: u32 = 86_400,
    font: Option<PathBuf> = None,
    fallback_fonts: Vec<PathBuf> = Vec::new(),
    font_directories: Vec<PathBuf> = SYSTEM_FONTS.map(PathBuf::from).into(),
    max_retries: u32 = 10,
});
