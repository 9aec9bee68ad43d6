//! Long values, in files beside sled.
//!
//! sled writes neighbours again whenever one of them changes, so that a long value would be written again and again. Here it is written once, at the end of a file, and a short record says where it lies: the way of
//! WiscKey (Lu et al., FAST 2016). Which values are needed only the records know. A file goes when none of its values is; one
//! of which little is needed is emptied by writing that little again ([`Heap::sparse`]).

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use crate::disk::{Disk, DiskFile};
use crate::mutant::{Mutant, planted};

/// Bytes that a file has at least before the next one is begun.
const FILE_BYTES: u64 = 4 << 20;

/// A file may have this part of all bytes, too, so that there are never many: each of them is open. The disk serves nobody
/// else while it removes a large one.
const FILE_PART: u64 = 64;

/// Values are gathered, and written and flushed in pieces of so many bytes: each write costs as much as a short value, and
/// the write-ahead log's next flush waits for all that the disk has been given.
const PIECE_BYTES: usize = 512 << 10;

/// Bytes of a snapshot that stay in the system's cache of files, for trips that come back soon. What a rush writes beyond
/// them is hardly ever read, and would take new memory all the time, which the system then has to take back.
const CACHED_BYTES: usize = 16 << 20;

/// Bytes that may lie there for nothing, beyond as many as are needed.
const SLACK_BYTES: u64 = 16 << 20;

/// Where a value lies.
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

    /// Takes the first bytes away, and gives their place.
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
    /// By their numbers, which count up.
    all: BTreeMap<u64, HeapFile>,
    /// The one that takes values. What an earlier process has left is only read.
    written: Option<u64>,
    /// The end of that file, which is not written yet.
    gathered: Vec<u8>,
    /// Bytes since the last sync.
    taken: usize,
    /// What the next sync flushes.
    unsynced: Vec<Arc<dyn DiskFile>>,
}

#[derive(Debug)]
struct HeapFile {
    file: Arc<dyn DiskFile>,
    bytes: u64,
    needed: u64,
}

impl Heap {
    /// Opens the files in a directory, which is created if it is missing. All that they have is needed until
    /// [`Heap::keep`] says what is.
    pub(super) fn open(disk: Arc<dyn Disk>, dir: &Path) -> io::Result<Self> {
        disk.create_dir_all(dir)?;
        let mut files = Files::default();
        for number in disk.list(dir)?.iter().filter_map(|name| name.parse().ok()) {
            let file = disk.open(&path_of(dir, number))?;
            let bytes = file.size()?;
            files.all.insert(number, HeapFile { file, bytes, needed: bytes });
        }
        Ok(Self { disk, dir: dir.to_owned(), files: Mutex::new(files) })
    }

    /// Writes a value. It is durable after [`Heap::sync`]. After an error nobody may go on with the heap.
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

    /// Takes a value; gives the file that is to be flushed, too, when it is time for that.
    fn write(&self, value: &[u8]) -> io::Result<(Location, Option<Arc<dyn DiskFile>>)> {
        let mut files = self.files.lock();
        let number = match files.written {
            // A file ends with a piece.
            Some(number) if !files.gathered.is_empty() || !files.is_full(number) => number,
            _ => {
                let number = files.all.last_key_value().map_or(1, |(last, _)| last + 1);
                let file = self.disk.create(&path_of(&self.dir, number))?;
                files.unsynced.push(Arc::clone(&file));
                files.all.insert(number, HeapFile { file, bytes: 0, needed: 0 });
                files.written = Some(number);
                number
            }
        };
        let written = files.all.get_mut(&number).expect("the file that is written is there");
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

    /// Makes durable what was written, and the names of the files. After an error nobody may go on with the heap.
    pub(super) fn sync(&self) -> io::Result<()> {
        let unsynced = {
            let mut files = self.files.lock();
            files.write_gathered()?;
            // The next snapshot may be far away.
            (files.gathered, files.taken) = (Vec::new(), 0);
            std::mem::take(&mut files.unsynced)
        };
        if unsynced.is_empty() || planted(Mutant::ForgetsLongRecords) {
            return Ok(());
        }
        unsynced.iter().try_for_each(|file| file.sync_data())?;
        self.disk.sync_dir(&self.dir)
    }

    /// Bytes that are needed.
    #[cfg(test)]
    pub(super) fn needed(&self) -> u64 {
        self.files.lock().all.values().map(|file| file.needed).sum()
    }

    /// The value at a place, or `None` where there is none any more.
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
        match file.read_at(&mut value, place.at) {
            Ok(()) => Ok(Some(value)),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// A value is no longer needed.
    pub(super) fn forget(&self, place: Location) {
        if let Some(file) = self.files.lock().all.get_mut(&place.file) {
            file.needed = file.needed.saturating_sub(place.bytes.into());
        }
    }

    /// Nothing is needed but so many bytes of each file.
    pub(super) fn keep(&self, needed: &BTreeMap<u64, u64>) -> io::Result<()> {
        for (number, file) in &mut self.files.lock().all {
            file.needed = needed.get(number).copied().unwrap_or(0);
        }
        self.remove_unneeded()
    }

    /// Removes the files of which nothing is needed.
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

    /// Files of which little is needed, once that takes too much room: what is needed of them is to be written again.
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
    /// Writes what was gathered to the end of its file.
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

    /// The value at a place of which nothing is written yet.
    fn gathered_at(&self, place: Location) -> Option<&[u8]> {
        let number = self.written.filter(|number| *number == place.file)?;
        let begin = self.all[&number].bytes - self.gathered.len() as u64;
        let at = usize::try_from(place.at.checked_sub(begin)?).ok()?;
        self.gathered.get(at..at + place.bytes as usize)
    }

    fn is_full(&self, number: u64) -> bool {
        let bytes = self.all[&number].bytes;
        let all = || -> u64 { self.all.values().map(|file| file.bytes).sum() };
        bytes >= FILE_BYTES && bytes >= all() / FILE_PART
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

    /// The simulator found that the name of a file that a killed process had left was never made durable.
    #[test]
    fn a_file_that_a_killed_process_has_left_takes_nothing_more() {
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
    fn a_file_goes_when_none_of_its_values_is_needed() {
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
    fn files_are_sparse_when_more_lies_there_for_nothing_than_is_needed() {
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
