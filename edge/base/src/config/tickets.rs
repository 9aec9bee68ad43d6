//! `[edge.tickets]`

use std::num::NonZeroU32;
use std::path::PathBuf;

use serde::Deserialize;

use super::sections::{positive, section};

const SYSTEM_FONTS: [&str; 4] =
    ["/usr/share/fonts", "/usr/local/share/fonts", "/System/Library/Fonts", "/Library/Fonts"];

section!(Tickets {
    // A directory, `s3://BUCKET/PREFIX` or `none`. The default is `tickets/` beside the SQLite
    // file, and none with PostgreSQL.
    storage: Option<String> = None,
    // The deadline of each call to the storage.
    storage_timeout_ms: NonZeroU32 = positive::<10_000>(),
    // Sends buyers to a presigned S3 URL instead of passing the file through the edge.
    redirect: bool = false,
    // The lifetime of a download link. In a message, it counts from the end of the ride.
    link_ttl_s: NonZeroU32 = positive::<604_800>(),
    // How long after its arrival a ticket is accepted.
    grace_s: u32 = 86_400,
    // A TrueType or OpenType file that is tried before the built-in font.
    font: Option<PathBuf> = None,
    // Files that are tried after the built-in font.
    fallback_fonts: Vec<PathBuf> = Vec::new(),
    // Listed at startup, and searched for characters that the other fonts lack.
    font_directories: Vec<PathBuf> = SYSTEM_FONTS.map(PathBuf::from).into(),
    // Retries of the job `render_ticket`.
    max_retries: u32 = 10,
});
