//! Stores large values in append-only files outside sled.
//!
//! sled rewrites a value whenever a neighbour changes. As in WiscKey (Lu et al., FAST 2016), large
//! values are instead written once and referenced by a short record. The records determine which
//! values are live. A file with no live values is deleted, and a mostly dead one is compacted
//! ([`Heap::sparse`]).

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use mutants::{Mutant, planted};
use parking_lot::Mutex;

use crate::disk::{Disk, DiskFile, evict_all, read_unless_bad};

/// Minimum file size before a new file is started.
const FILE_BYTES: u64 = 4 << 20;

/// A file may also grow to the heap's size divided by this. It balances the number of open files
/// against the disk stall of deleting a large one.
const FILE_PART: u64 = 64;

/// Chunk size for writing and syncing. Buffering amortizes the cost of a write, but the WAL's next
/// fsync waits for all outstanding disk I/O.
const PIECE_BYTES: usize = 512 << 10;

/// Bytes per snapshot left in the page cache for trips that are soon reactivated. Data beyond that
/// is rarely read and would cause constant page allocation and reclaim.
const CACHED_BYTES: usize = 16 << 20;

/// Dead bytes tolerated in excess of the live bytes.
const SLACK_BYTES: u64 = 16 << 20;

/// The location of a value in the heap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Location {
    pub(super) file: u64,
    pub(super) at: u64,
    pub(super) bytes: u32,
}

impl Location {
    fn end(self) -> Option<u64> {
        self.at.checked_add(self.bytes.into())
    }

    /// Splits off the location of the first `bytes` bytes.
    pub(super) fn split_to(&mut self, bytes: usize) -> Self {
        let first = Self { bytes: bytes as u32, ..*self };
        self.at += u64::from(first.bytes);
        self.bytes -= first.bytes;
        first
    }
}

/// The long values of one shard.
#[derive(Debug)]
pub(super) struct Heap {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    files: Mutex<Files>,
}

#[derive(Debug, Default)]
struct Files {
    /// Files by ascending number.
    all: BTreeMap<u64, HeapFile>,
    /// The file being appended to. Files from a previous process are read-only.
    written: Option<u64>,
    /// The buffered tail of that file.
    gathered: Vec<u8>,
    /// Bytes since the last sync.
    taken: usize,
    /// Files to flush at the next sync.
    unsynced: Vec<Arc<dyn DiskFile>>,
}

#[derive(Debug)]
struct HeapFile {
    file: Arc<dyn DiskFile>,
    bytes: u64,
    needed: u64,
    /// An append may have to read the file's last block, so such a file takes no more values.
    has_bad_block: bool,
}

impl Heap {
    /// Opens or creates the directory. All data is considered live until [`Heap::keep`] is called.
    pub(super) fn open(disk: Arc<dyn Disk>, dir: &Path) -> io::Result<Self> {
        disk.create_dir_all(dir)?;
        let mut files = Files::default();
        for number in disk.list(dir)?.iter().filter_map(|name| name.parse().ok()) {
            let file = disk.open(&path_of(dir, number))?;
            let bytes = file.size()?;
            files.all.insert(number, HeapFile { file, bytes, needed: bytes, has_bad_block: false });
        }
        Ok(Self { disk, dir: dir.to_owned(), files: Mutex::new(files) })
    }

    /// Appends a value, which is durable after [`Heap::sync`]. The heap is unusable after an error.
    pub(super) fn append(&self, value: &[u8]) -> io::Result<Location> {
        let (place, full_piece) = self.write(value)?;
        if let Some(file) = full_piece {
            file.sync_data()?;
            if self.files.lock().taken > CACHED_BYTES {
                file.evict(place.at + u64::from(place.bytes));
            }
        }
        Ok(place)
    }

    /// Buffers a value. Also returns the file to sync when a chunk is full.
    fn write(&self, value: &[u8]) -> io::Result<(Location, Option<Arc<dyn DiskFile>>)> {
        let mut files = self.files.lock();
        let number = match files.written {
            // Switch files only at a chunk boundary.
            Some(number) if !files.gathered.is_empty() || !files.is_full(number) => number,
            _ => {
                let number = files.all.last_key_value().map_or(1, |(last, _)| last + 1);
                let file = self.disk.create(&path_of(&self.dir, number))?;
                files.unsynced.push(Arc::clone(&file));
                let empty = HeapFile { file, bytes: 0, needed: 0, has_bad_block: false };
                files.all.insert(number, empty);
                files.written = Some(number);
                number
            }
        };
        let written = files.all.get_mut(&number).expect("the active file is never removed");
        let bytes = u32::try_from(value.len()).expect("records are bounded");
        let place = Location { file: number, at: written.bytes, bytes };
        written.bytes += u64::from(bytes);
        written.needed += u64::from(bytes);
        let file = Arc::clone(&written.file);
        if files.unsynced.is_empty() {
            files.unsynced.push(Arc::clone(&file));
        }
        files.taken += value.len();
        files.gathered.extend_from_slice(value);
        let full_piece = files.gathered.len() >= PIECE_BYTES;
        if full_piece {
            files.write_gathered()?;
        }
        Ok((place, full_piece.then_some(file)))
    }

    /// Syncs the written data and the directory. The heap is unusable after an error.
    pub(super) fn sync(&self) -> io::Result<()> {
        let unsynced = {
            let mut files = self.files.lock();
            files.write_gathered()?;
            // Free the buffer; the next snapshot may not come soon.
            files.gathered = Vec::new();
            files.taken = 0;
            std::mem::take(&mut files.unsynced)
        };
        if unsynced.is_empty() || planted(Mutant::ForgetsLongRecords) {
            return Ok(());
        }
        unsynced.iter().try_for_each(|file| file.sync_data())?;
        self.disk.sync_dir(&self.dir)
    }

    pub(super) fn paths(&self) -> Vec<PathBuf> {
        self.files.lock().all.keys().map(|number| path_of(&self.dir, *number)).collect()
    }

    /// Total live bytes.
    pub(super) fn needed(&self) -> u64 {
        self.files.lock().all.values().map(|file| file.needed).sum()
    }

    /// Reads a value, or returns `None` if it no longer exists or is in a bad block.
    pub(super) fn read(&self, place: Location) -> io::Result<Option<Vec<u8>>> {
        let file = {
            let files = self.files.lock();
            match files.all.get(&place.file) {
                Some(file) if place.end().is_some_and(|end| end <= file.bytes) => {
                    if let Some(value) = files.gathered_at(place) {
                        return Ok(Some(value.to_vec()));
                    }
                    Arc::clone(&file.file)
                }
                _ => return Ok(None),
            }
        };
        let mut value = vec![0; place.bytes as usize];
        let read = read_unless_bad(&*self.disk, &self.dir, || file.read_at(&mut value, place.at));
        match read {
            Ok(Some(())) => Ok(Some(value)),
            Ok(None) => {
                if let Some(file) = self.files.lock().all.get_mut(&place.file) {
                    file.has_bad_block = true;
                }
                Ok(None)
            }
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Durably replaces a damaged value with the bytes that were first written there.
    pub(super) fn overwrite(&self, place: Location, value: &[u8]) -> io::Result<()> {
        let file = self.files.lock().all.get(&place.file).map(|it| Arc::clone(&it.file));
        let file = file.ok_or(io::ErrorKind::NotFound)?;
        file.write_at(value, place.at)?;
        file.sync_data()
    }

    /// Drops all files from the page cache.
    pub(super) fn evict(&self) -> io::Result<()> {
        let files = Vec::from_iter(self.files.lock().all.values().map(|it| Arc::clone(&it.file)));
        files.iter().try_for_each(|file| evict_all(&**file))
    }

    /// Marks a value as dead.
    pub(super) fn forget(&self, place: Location) {
        if let Some(file) = self.files.lock().all.get_mut(&place.file) {
            file.needed = file.needed.saturating_sub(place.bytes.into());
        }
    }

    /// Sets the live byte count of each file, and deletes files that have none.
    pub(super) fn keep(&self, needed: &BTreeMap<u64, u64>) -> io::Result<()> {
        for (number, file) in &mut self.files.lock().all {
            file.needed = needed.get(number).copied().unwrap_or(0);
        }
        self.remove_unneeded()
    }

    /// Deletes all files, including the one being appended to.
    pub(super) fn clear(&self) -> io::Result<()> {
        let files = std::mem::take(&mut *self.files.lock());
        files.all.keys().try_for_each(|number| self.disk.remove(&path_of(&self.dir, *number)))
    }

    /// Deletes files with no live values.
    pub(super) fn remove_unneeded(&self) -> io::Result<()> {
        let gone: Vec<u64> = {
            let mut files = self.files.lock();
            let written = files.written;
            let gone =
                |number: &u64, file: &mut HeapFile| file.needed == 0 && Some(*number) != written;
            files.all.extract_if(.., gone).map(|(number, _)| number).collect()
        };
        gone.iter().try_for_each(|number| self.disk.remove(&path_of(&self.dir, *number)))
    }

    /// The mostly dead files to compact, once dead space exceeds the limit.
    pub(super) fn sparse(&self) -> Vec<u64> {
        let files = self.files.lock();
        let others = || files.all.iter().filter(|(number, _)| Some(**number) != files.written);
        let needed: u64 = others().map(|(_, file)| file.needed).sum();
        let bytes: u64 = others().map(|(_, file)| file.bytes).sum();
        if bytes <= 2 * needed + SLACK_BYTES {
            return Vec::new();
        }
        others()
            .filter(|(_, file)| file.bytes > 2 * file.needed)
            .map(|(number, _)| *number)
            .collect()
    }
}

impl Files {
    /// Writes the buffer to the end of the current file.
    fn write_gathered(&mut self) -> io::Result<()> {
        let Some(written) = self.written.and_then(|number| self.all.get(&number)) else {
            return Ok(());
        };
        if !self.gathered.is_empty() {
            let at = written.bytes - self.gathered.len() as u64;
            written.file.write_at(&self.gathered, at)?;
            self.gathered.clear();
        }
        Ok(())
    }

    /// The value at `place`, if it is still buffered.
    fn gathered_at(&self, place: Location) -> Option<&[u8]> {
        let number = self.written.filter(|number| *number == place.file)?;
        let begin = self.all[&number].bytes - self.gathered.len() as u64;
        let at = usize::try_from(place.at.checked_sub(begin)?).ok()?;
        self.gathered.get(at..at + place.bytes as usize)
    }

    fn is_full(&self, number: u64) -> bool {
        let HeapFile { bytes, has_bad_block, .. } = self.all[&number];
        let all = || -> u64 { self.all.values().map(|file| file.bytes).sum() };
        has_bad_block || (bytes >= FILE_BYTES && bytes >= all() / FILE_PART)
    }
}

fn path_of(dir: &Path, number: u64) -> PathBuf {
    dir.join(number.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::{MemDisk, PowerCut};

    const DIR: &str = "/long";

    fn open(disk: &MemDisk) -> Heap {
        Heap::open(Arc::new(disk.clone()), Path::new(DIR)).unwrap()
    }

    fn names(disk: &MemDisk) -> Vec<String> {
        disk.list(Path::new(DIR)).unwrap()
    }

    #[test]
    fn values_are_found_again_after_a_power_cut_once_they_were_synced() {
        let disk = MemDisk::new();
        let heap = open(&disk);
        let synced =
            [vec![1; 700], vec![2; 5_000]].map(|value| (heap.append(&value).unwrap(), value));
        heap.sync().unwrap();
        let lost = heap.append(&[3; 900]).unwrap();
        assert_eq!(heap.read(lost).unwrap().unwrap(), [3; 900]);
        let heap = open(&disk.power_cut(PowerCut::KeepNothing));
        for (place, value) in synced {
            assert_eq!(heap.read(place).unwrap().unwrap(), value);
        }
        assert_eq!(heap.read(lost).unwrap(), None);
        assert_eq!(heap.read(Location { at: u64::MAX, ..lost }).unwrap(), None);
    }

    #[test]
    fn only_what_a_large_snapshot_writes_leaves_the_cache() {
        let disk = MemDisk::new();
        let heap = open(&disk);
        let snapshot = |pieces| {
            let before = disk.evictions();
            for _ in 0..pieces {
                heap.append(&vec![1; PIECE_BYTES]).unwrap();
            }
            heap.sync().unwrap();
            disk.evictions() - before
        };
        let cached = CACHED_BYTES / PIECE_BYTES;
        assert_eq!([cached, cached + 3, 1].map(snapshot), [0, 3, 0]);
    }

    /// The directory entry of a file left by a killed process may not be durable.
    #[test]
    fn a_file_left_by_a_killed_process_is_not_appended_to() {
        let disk = MemDisk::new();
        let legacy = open(&disk).append(&[1; 600]).unwrap();
        let disk = disk.kill();
        let heap = open(&disk);
        let place = heap.append(&[2; 600]).unwrap();
        assert!(place.file > legacy.file);
        heap.sync().unwrap();
        let heap = open(&disk.power_cut(PowerCut::KeepNothing));
        assert_eq!(heap.read(place).unwrap().unwrap(), [2; 600]);
    }

    #[test]
    fn a_value_file_is_deleted_when_none_of_its_values_is_needed() {
        let disk = MemDisk::new();
        let heap = open(&disk);
        let value = vec![1; 1 << 20];
        let places: Vec<_> = (0..9).map(|_| heap.append(&value).unwrap()).collect();
        assert_eq!(names(&disk), ["1", "2", "3"]);
        places[..4].iter().for_each(|place| heap.forget(*place));
        heap.remove_unneeded().unwrap();
        assert_eq!(names(&disk), ["2", "3"]);
        assert_eq!(heap.read(places[0]).unwrap(), None);
        let heap = open(&disk);
        heap.keep(&BTreeMap::from([(3, 1)])).unwrap();
        assert_eq!(names(&disk), ["3"]);
        assert_eq!(heap.read(places[8]).unwrap().unwrap(), value);
    }

    #[test]
    fn files_count_as_sparse_when_most_of_their_bytes_are_unused() {
        let heap = open(&MemDisk::new());
        let value = vec![1; 1 << 20];
        let places: Vec<_> = (0..80).map(|_| heap.append(&value).unwrap()).collect();
        let kept = |n: &usize| n.is_multiple_of(8) || *n >= 60;
        assert!(heap.sparse().is_empty());
        (0..80).filter(|n| !kept(n)).for_each(|n| heap.forget(places[n]));
        let sparse = heap.sparse();
        assert!(!sparse.is_empty());
        for file in sparse {
            let of_it = || (0..80).filter(|n| places[*n].file == file);
            assert!(of_it().filter(kept).count() * 2 < of_it().count(), "file {file}");
        }
    }
}
