//! Errors that make a whole feed unreadable. Problems with single rows go into the report.

use std::io;
use std::path::PathBuf;

use super::limits::{MAX_DEPTH, MAX_ENTRIES, MAX_ROWS};

/// A feed that cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum GtfsError {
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
    #[error("{file}, line 1: missing column `{column}`; found {}", listed(found))]
    MissingColumn {
        file: &'static str,
        column: &'static str,
        /// The columns in the header.
        found: Vec<String>,
    },
    /// A file exceeds the uncompressed size limit.
    #[error("{file}: uncompressed size exceeds the limit of {max_bytes} bytes")]
    FileTooLarge { file: &'static str, max_bytes: u64 },
    /// A file has more than [`MAX_ROWS`] rows.
    #[error("{file}: more than {MAX_ROWS} rows")]
    TooManyRows { file: &'static str },
    /// A file is truncated or corrupt.
    #[error("{file}: read failed after line {line}: {source}")]
    Unreadable {
        file: &'static str,
        /// The last line that was read.
        line: u64,
        source: csv::Error,
    },
}

fn listed(names: &[String]) -> String {
    if names.is_empty() { "nothing".into() } else { names.join(", ") }
}
