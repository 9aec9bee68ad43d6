//! Errors that make a whole feed unreadable. Problems with single rows go into the report.

use std::io;
use std::path::PathBuf;

use super::limits::{MAX_DEPARTURES, MAX_DEPTH, MAX_ENTRIES};

/// Limits on the names that a message lists.
const MAX_LISTED: usize = 20;
const MAX_LISTED_CHARS: usize = 40;

/// A feed that cannot be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the fields")]
pub enum GtfsError {
    /// A file or directory cannot be opened.
    #[error("cannot open {}: {source}", path.display())]
    Open { path: PathBuf, source: io::Error },
    /// The file is not a valid zip archive.
    #[error(
        "{}: expected a zip archive or a directory: {source}",
        path.display()
    )]
    NotAZip { path: PathBuf, source: zip::result::ZipError },
    /// No folder contains both required files.
    #[error(
        "{}: no folder with trips.txt and stop_times.txt (searched {MAX_DEPTH} folders deep); found {}",
        path.display(), listed(found)
    )]
    NotAFeed {
        path: PathBuf,
        /// A sample of the files found.
        found: Vec<String>,
    },
    /// More than one folder could be the feed.
    #[error("{}: found multiple feeds: {}; pass the path of one", path.display(), listed(folders))]
    SeveralFeeds { path: PathBuf, folders: Vec<String> },
    /// There are too many files to search.
    #[error("{}: more than {MAX_ENTRIES} files and folders", path.display())]
    TooManyEntries { path: PathBuf },
    /// A required column is missing.
    #[error("{file}, line {line}: missing column `{column}`; found {}", listed(found))]
    MissingColumn {
        file: &'static str,
        line: u64,
        column: &'static str,
        /// The columns in the header.
        found: Vec<String>,
    },
    /// A file exceeds the uncompressed size limit.
    #[error("{file}: uncompressed size exceeds the limit of {max_bytes} bytes")]
    FileTooLarge { file: &'static str, max_bytes: u64 },
    /// A file has too many lines.
    #[error("{file}: more than {max_lines} lines")]
    TooManyLines { file: &'static str, max_lines: u64 },
    /// The frequencies expand to too many departures.
    #[error("frequencies.txt, line {line}: more than {MAX_DEPARTURES} departures a day in total")]
    TooManyDepartures { line: u64 },
    /// The header names a column twice.
    #[error("{file}, line {line}: column `{column}` appears twice")]
    DuplicateColumn { file: &'static str, line: u64, column: &'static str },
    /// An agency's time zone is not in the IANA database.
    #[error("agency.txt, line {line}: unknown time zone `{name:.60}`")]
    UnknownTimeZone { line: u64, name: String },
    /// A file is truncated or corrupt, or has an overlong line.
    #[error("{file}, line {line}: {source}")]
    Unreadable { file: &'static str, line: u64, source: io::Error },
}

fn listed(names: &[String]) -> String {
    let shown = names.iter().take(MAX_LISTED).map(|name| format!("{name:.MAX_LISTED_CHARS$}"));
    let shown = Vec::from_iter(shown).join(", ");
    match names.len() {
        0 => "nothing".into(),
        1..=MAX_LISTED => shown,
        all => format!("{shown} and {} more", all - MAX_LISTED),
    }
}
