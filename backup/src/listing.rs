//! Finds the backups and archives below a prefix. It needs no key, and reads no data objects.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::AssertUnwindSafe;

use futures::{StreamExt as _, stream};
use serde::Serialize;

use crate::archive::{DESCRIPTION, END, End, Source};
use crate::key::Cipher;
use crate::manifest::{MANIFEST, METADATA, Manifest, STARTED};
use crate::segments::{self, Gap, reach_ms};
use crate::store::Store;
use crate::{Error, document, identity, lineage};

/// Directory levels that are searched below the prefix.
const MAX_DEPTH: usize = 3;

const CONCURRENT_DIRECTORIES: usize = 8;

/// What a prefix holds, oldest first.
#[derive(Default, Serialize)]
#[non_exhaustive]
pub struct Listing {
    pub backups: Vec<Entry>,
    pub archives: Vec<Entry>,
    /// The errors of directories that could not be searched.
    pub skipped: Vec<String>,
}

/// A backup or an archive. What is not known about it is `None`.
#[derive(Default, Serialize)]
#[non_exhaustive]
pub struct Entry {
    pub location: String,
    pub state: State,
    /// Why it is not complete.
    pub problem: Option<String>,
    pub id: Option<String>,
    pub cluster_id: Option<String>,
    /// The cluster's random identity. Releases before 0.4 did not record it.
    pub cluster_uid: Option<String>,
    pub history: Option<u64>,
    pub encrypted: Option<bool>,
    /// The end of a backup or an archive, or the start of an unfinished backup.
    pub time_ms: Option<u64>,
    /// The stored size of its data.
    pub bytes: Option<u64>,
    /// The trips that a backup lacks, because they were damaged.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub damaged_trips: Vec<String>,
    /// `None` if it is unreadable. Never used across a panic; this keeps the entry unwind safe.
    #[serde(skip)]
    pub(crate) store: Option<AssertUnwindSafe<Store>>,
    /// The last entry of each shard in a backup.
    #[serde(skip)]
    pub(crate) last_indexes: Vec<u64>,
    /// The nodes that a backup was taken from. Empty if they are not known.
    #[serde(skip)]
    pub(crate) addresses: BTreeSet<String>,
}

/// Whether all objects exist and have their size. Their contents are not checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(into = "&str")]
#[non_exhaustive]
pub enum State {
    Complete,
    Incomplete,
    #[default]
    Unreadable,
}

impl From<State> for &str {
    fn from(state: State) -> Self {
        match state {
            State::Complete => "complete",
            State::Incomplete => "incomplete",
            State::Unreadable => "unreadable",
        }
    }
}

impl Listing {
    pub async fn read(prefix: Store) -> Result<Self, Error> {
        let mut listing = Self::default();
        let mut level = vec![prefix];
        for depth in 0..=MAX_DEPTH {
            let stores = stream::iter(std::mem::take(&mut level));
            let mut directories = stores.map(Directory::read).buffered(CONCURRENT_DIRECTORIES);
            while let Some(directory) = directories.next().await {
                match directory {
                    Ok(Directory { backup, archive, children }) => {
                        listing.backups.extend(backup);
                        listing.archives.extend(archive);
                        level.extend(children);
                    }
                    // For example `lost+found`, which only root can read.
                    Err(error) if depth > 0 && !error.is_transient() => {
                        listing.skipped.push(error.to_string());
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        for entries in [&mut listing.backups, &mut listing.archives] {
            entries.sort_by(|a, b| (a.time_ms, &a.location).cmp(&(b.time_ms, &b.location)));
        }
        Ok(listing)
    }
}

struct Directory {
    backup: Option<Entry>,
    archive: Option<Entry>,
    children: Vec<Store>,
}

impl Directory {
    async fn read(store: Store) -> Result<Self, Error> {
        let mut contents = store.contents().await?;
        let written_ms = |name| Some(contents.files.iter().find(|it| it.name == name)?.written_ms);
        let mut backup = None;
        let mut archive = None;
        if let Some(started_ms) = written_ms(STARTED).or(written_ms(MANIFEST)) {
            backup = Some(
                complete(&store, read_backup(&store, started_ms).await, identity::OF_BACKUP)
                    .await?,
            );
            contents.directories.retain(|name| name != "data");
        }
        if written_ms(DESCRIPTION).or(written_ms(END)).is_some() {
            archive =
                Some(complete(&store, read_archive(&store).await, identity::OF_ARCHIVE).await?);
            contents.directories.retain(|name| name != "log");
        }
        let children = contents.directories.iter().map(|name| store.child(name)).collect();
        Ok(Self { backup, archive, children })
    }
}

impl Entry {
    /// Its place, unless it is unreadable.
    pub fn store(&self) -> Option<&Store> {
        self.store.as_deref()
    }

    fn new<T>(store: &Store, document: &document::Peeked<T>, problem: Option<String>) -> Self {
        Self {
            location: store.location.clone(),
            state: if problem.is_some() { State::Incomplete } else { State::Complete },
            problem,
            id: Some(document.id.clone()),
            encrypted: Some(document.is_encrypted),
            store: Some(AssertUnwindSafe(store.clone())),
            ..Self::default()
        }
    }
}

/// Adds the identity in the document `name`, or describes why the entry is unreadable.
async fn complete(store: &Store, read: Result<Entry, Error>, name: &str) -> Result<Entry, Error> {
    match read {
        Ok(entry) => {
            let cluster_uid =
                identity::read(store, name, entry.id.as_deref().unwrap_or("")).await?;
            Ok(Entry { cluster_uid, ..entry })
        }
        Err(error) if !error.is_transient() => {
            let location = store.location.clone();
            let problem = Some(error.to_string());
            Ok(Entry { location, problem, ..Entry::default() })
        }
        Err(error) => Err(error),
    }
}

async fn read_backup(store: &Store, started_ms: u64) -> Result<Entry, Error> {
    // Read first, so that a backup that finishes meanwhile does not seem to lack objects.
    let manifest = document::peek::<Manifest>(store, MANIFEST).await?;
    let files = store.list("data").await?.into_iter().map(|file| (file.name, file.bytes));
    let sizes = BTreeMap::from_iter(files);
    let bytes = Some(sizes.values().sum());
    let Some(document) = manifest else {
        let started = document::peek::<String>(store, STARTED).await?;
        let started = started.ok_or_else(|| store.missing(STARTED))?;
        let problem = "it is still running or has failed".to_owned();
        let entry = Entry::new(store, &started, Some(problem));
        return Ok(Entry {
            cluster_id: Some(started.content),
            time_ms: Some(started_ms),
            bytes,
            ..entry
        });
    };
    let manifest = &document.content;
    let problem = find_shortfall(manifest, &sizes, Cipher::overhead(document.is_encrypted));
    Ok(Entry {
        cluster_id: Some(manifest.cluster_id.clone()),
        history: Some(manifest.history),
        time_ms: Some(manifest.time_ms()),
        damaged_trips: manifest.damaged_trips(),
        last_indexes: manifest.shards.iter().map(|copy| copy.last_index).collect(),
        addresses: lineage::read_addresses(store, &document.id).await?,
        bytes,
        ..Entry::new(store, &document, problem)
    })
}

/// Describes an object that is missing or was cut short, such as by an interrupted copy.
fn find_shortfall(
    manifest: &Manifest,
    sizes: &BTreeMap<String, u64>,
    overhead: u64,
) -> Option<String> {
    let names = manifest.shards.iter().flat_map(|copy| copy.record_names().chain(copy.log_names()));
    for name in names.chain([METADATA.to_owned()]) {
        match sizes.get(&name) {
            None => return Some(format!("{name} is missing")),
            Some(&size) if size < overhead => return Some(format!("{name} is truncated")),
            Some(_) => {}
        }
    }
    let short = manifest.shards.iter().find(|copy| {
        let names = copy.record_names().chain(copy.log_names());
        names.map(|name| sizes[&name] - overhead).sum::<u64>() < copy.bytes
    });
    short.map(|copy| format!("an object of shard {} is truncated", copy.shard))
}

async fn read_archive(store: &Store) -> Result<Entry, Error> {
    let document = document::peek::<Source>(store, DESCRIPTION).await?;
    let document = document.ok_or_else(|| store.missing(DESCRIPTION))?;
    let ends = document::peek::<End>(store, END).await?;
    let ends = ends.map_or(Vec::new(), |end| end.content.last_indexes);
    let mut problem = None;
    let mut total_bytes = 0;
    let mut times_ms = Vec::new();
    for shard in 0..document.content.shards {
        let (segments, bytes) = segments::list(store, shard).await?;
        total_bytes += bytes;
        times_ms.push(segments.iter().map(|segment| segment.time_ms).max().unwrap_or(0));
        if segments.is_empty() {
            problem = Some(format!("the archive has no entries of shard {shard}"));
            // Also bounds the work if the shard count is damaged.
            if shard as usize >= ends.len() {
                break;
            }
        }
        let end = ends.get(shard as usize).copied().unwrap_or(0);
        problem = problem.or(Gap::last(shard, &segments, end).map(Gap::text));
    }
    Ok(Entry {
        cluster_id: Some(document.content.cluster_id.clone()),
        history: Some(document.content.history),
        time_ms: Some(reach_ms(times_ms.into_iter())).filter(|&time_ms| time_ms > 0),
        bytes: Some(total_bytes),
        ..Entry::new(store, &document, problem)
    })
}
