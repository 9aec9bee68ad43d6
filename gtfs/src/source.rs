//! Locates a feed's files in a directory or zip archive, possibly in a subfolder.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek};
use std::path::{Path, PathBuf};

use encoding_rs_io::DecodeReaderBytesBuilder;
use zip::ZipArchive;

use super::error::GtfsError;
use super::limits::{MAX_DEPTH, MAX_ENTRIES, max_bytes};

/// The files that are read. All others are ignored.
pub(super) const FILES: [&str; 9] = [
    "feed_info.txt",
    "agency.txt",
    "stops.txt",
    "routes.txt",
    "calendar.txt",
    "calendar_dates.txt",
    "trips.txt",
    "stop_times.txt",
    "frequencies.txt",
];

/// The files that every feed must have.
pub(super) const REQUIRED_FILES: [&str; 2] = ["trips.txt", "stop_times.txt"];

pub(super) trait Seekable: Read + Seek {}
impl<T: Read + Seek> Seekable for T {}

/// A feed whose files have been found.
pub(super) enum Source {
    /// Files of a directory.
    Directory(BTreeMap<&'static str, PathBuf>),
    /// Entries of an archive, by index.
    Archive(PathBuf, Box<ZipArchive<Box<dyn Seekable>>>, BTreeMap<&'static str, usize>),
}

impl Source {
    /// Finds the feed in a zip archive or a directory.
    pub(super) fn open(path: &Path) -> Result<Self, GtfsError> {
        let cannot = |source| GtfsError::Open { path: path.to_owned(), source };
        if fs::metadata(path).map_err(cannot)?.is_dir() {
            let mut found = Vec::new();
            list_directory(path, &mut Vec::new(), &mut found)?;
            return Ok(Self::Directory(choose(path, found)?));
        }
        Self::archive(path, Box::new(BufReader::new(File::open(path).map_err(cannot)?)))
    }

    /// Finds the feed in a zip archive. `path` names it in errors.
    pub(super) fn archive(path: &Path, file: Box<dyn Seekable>) -> Result<Self, GtfsError> {
        let not_a_zip = |source| GtfsError::NotAZip { path: path.to_owned(), source };
        let archive = ZipArchive::new(file).map_err(not_a_zip)?;
        let mut found = Vec::new();
        for (index, name) in archive.file_names().enumerate() {
            if index >= MAX_ENTRIES {
                return Err(GtfsError::TooManyEntries { path: path.to_owned() });
            }
            let name = name.map_err(not_a_zip)?;
            if name.ends_with('/') {
                continue;
            }
            let mut folders: Vec<String> = name.split(['/', '\\']).map(str::to_owned).collect();
            let name_in_folder = folders.pop().unwrap_or_default();
            folders.retain(|folder| folder != ".");
            found.push(Found { folders, name: name_in_folder, at: index });
        }
        let chosen = choose(path, found)?;
        Ok(Self::Archive(path.to_owned(), Box::new(archive), chosen))
    }

    /// Whether the feed has one of [`FILES`].
    pub(super) fn has(&self, file: &str) -> bool {
        match self {
            Self::Directory(files) => files.contains_key(file),
            Self::Archive(_, _, entries) => entries.contains_key(file),
        }
    }

    /// Opens a size-limited reader for one of [`FILES`]. Returns `None` if the file is missing.
    pub(super) fn read(&mut self, file: &'static str) -> Result<Option<impl BufRead>, GtfsError> {
        let (size, inner): (u64, Box<dyn Read + '_>) = match self {
            Self::Directory(files) => {
                let Some(path) = files.get(file) else { return Ok(None) };
                let opened = File::open(path)
                    .map_err(|source| GtfsError::Open { path: path.clone(), source })?;
                (opened.metadata().map_or(0, |metadata| metadata.len()), Box::new(opened))
            }
            Self::Archive(path, archive, entries) => {
                let Some(index) = entries.get(file) else { return Ok(None) };
                let entry = archive
                    .by_index(*index)
                    .map_err(|source| GtfsError::NotAZip { path: path.join(file), source })?;
                (entry.size(), Box::new(entry))
            }
        };
        let max_bytes = max_bytes(file);
        if size > max_bytes {
            return Err(GtfsError::FileTooLarge { file, max_bytes });
        }
        // Spreadsheets save "Unicode text" as UTF-16 with a byte order mark.
        let mut decoder = DecodeReaderBytesBuilder::new();
        decoder.utf8_passthru(true).strip_bom(true);
        Ok(Some(BufReader::new(decoder.build(Bounded { inner, left: max_bytes }))))
    }
}

/// A reader that fails when a byte limit is exceeded, since an archive may understate a size.
struct Bounded<R> {
    inner: R,
    left: u64,
}

impl<R: Read> Read for Bounded<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(buffer)?;
        match self.left.checked_sub(read as u64) {
            Some(left) => self.left = left,
            None => return Err(io::ErrorKind::FileTooLarge.into()),
        }
        Ok(read)
    }
}

/// A file that may belong to the feed.
struct Found<T> {
    folders: Vec<String>,
    name: String,
    at: T,
}

fn list_directory(
    directory: &Path,
    folders: &mut Vec<String>,
    found: &mut Vec<Found<PathBuf>>,
) -> Result<(), GtfsError> {
    let cannot = |source| GtfsError::Open { path: directory.to_owned(), source };
    for entry in fs::read_dir(directory).map_err(cannot)? {
        let path = entry.map_err(cannot)?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if found.len() >= MAX_ENTRIES {
            return Err(GtfsError::TooManyEntries { path: directory.to_owned() });
        }
        if !path.is_dir() {
            found.push(Found { folders: folders.clone(), name, at: path });
        } else if folders.len() < MAX_DEPTH && !name.starts_with('.') {
            folders.push(name);
            list_directory(&path, folders, found)?;
            folders.pop();
        }
    }
    Ok(())
}

/// Selects the shallowest folder that contains a feed and returns its files.
fn choose<T>(path: &Path, found: Vec<Found<T>>) -> Result<BTreeMap<&'static str, T>, GtfsError> {
    let mut names: Vec<String> = found.iter().map(|file| file.name.clone()).collect();
    let mut feeds: BTreeMap<Vec<String>, BTreeMap<&'static str, T>> = BTreeMap::new();
    for file in found {
        let name = file.name.to_ascii_lowercase();
        let renamed =
            name.strip_suffix(".csv").map(|stem| format!("{}.txt", stem.trim_end_matches(".txt")));
        let known = FILES.into_iter().find(|known| known == renamed.as_ref().unwrap_or(&name));
        // Archives created on macOS contain a metadata copy of every file.
        let shadow = file.folders.iter().any(|folder| folder == "__MACOSX");
        if let (Some(known), false) = (known, shadow) {
            let files = feeds.entry(file.folders).or_default();
            if renamed.is_none() || !files.contains_key(known) {
                files.insert(known, file.at);
            }
        }
    }
    feeds.retain(|_, files| REQUIRED_FILES.iter().all(|file| files.contains_key(file)));
    let Some(depth) = feeds.keys().map(Vec::len).min() else {
        names.sort_unstable();
        return Err(GtfsError::NotAFeed { path: path.to_owned(), found: names });
    };
    feeds.retain(|folders, _| folders.len() == depth);
    if feeds.len() > 1 {
        let folders = feeds.keys().map(|folders| folders.join("/")).collect();
        return Err(GtfsError::SeveralFeeds { path: path.to_owned(), folders });
    }
    Ok(feeds.into_values().next().unwrap_or_default())
}
