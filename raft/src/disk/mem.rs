//! An in-memory disk with fault injection and power cuts, for tests and the simulator.

use super::fault::{Fault, OpKind, SyncGate, Verdict};
use super::names::{Copies, NameChange, Names};
use super::pages::{Pages, SplitMix64, UnsyncedPolicy};
use super::{Disk, DiskFile, LockGuard};
use parking_lot::{Condvar, Mutex, MutexGuard};
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// An in-memory disk. Clones share the same state.
///
/// Writes and directory changes are visible immediately and durable after a sync.
/// [`MemDisk::power_cut`] returns the disk as found after a reboot; all operations on the old
/// handles then fail.
#[derive(Debug, Clone, Default)]
pub struct MemDisk {
    machine: Arc<Machine>,
}

/// Which unsynced changes survive a power cut.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PowerCut {
    /// Nothing.
    KeepNothing,
    /// Everything.
    KeepAll,
    /// Each sector keeps any one version written since the last sync, and a prefix of the unsynced
    /// directory changes survives. The seed decides both.
    Seeded(u64),
}

#[derive(Debug, Default)]
struct Machine {
    state: Mutex<State>,
    /// Signalled when the gate opens and when a sync reaches it.
    gate: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// Visible directory entries.
    names: Names,
    /// Durable directory entries.
    flushed_names: Names,
    /// Unsynced directory changes, oldest first.
    renaming: Vec<NameChange>,
    dirs: BTreeSet<PathBuf>,
    locks: BTreeSet<PathBuf>,
    faults: Vec<Fault>,
    /// Limit on the total size of all files, in bytes.
    capacity: Option<u64>,
    off: bool,
    /// Operation count, which also serves as the clock.
    operations: u64,
    evictions: u64,
    gate_closed: bool,
    hung: usize,
}

impl MemDisk {
    /// An empty disk.
    pub fn new() -> Self {
        Self::default()
    }

    /// Arms a fault.
    pub fn inject(&self, fault: Fault) {
        self.machine.state.lock().faults.push(fault);
    }

    /// Disarms every fault. Power that is off stays off.
    pub fn clear_faults(&self) {
        self.machine.state.lock().faults.clear();
    }

    /// Limits the total size of all files; `None` removes the limit.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        self.machine.state.lock().capacity = bytes;
    }

    /// Total size of all files in bytes.
    pub fn used(&self) -> u64 {
        self.machine.state.lock().used()
    }

    /// Operations so far that change the disk or read it.
    pub fn operations(&self) -> u64 {
        self.machine.state.lock().operations
    }

    /// How often [`DiskFile::evict`] was called.
    pub fn evictions(&self) -> u64 {
        self.machine.state.lock().evictions
    }

    /// Makes every sync hang until the gate is dropped.
    pub fn hang_syncs(&self) -> SyncGate {
        self.machine.state.lock().gate_closed = true;
        SyncGate { disk: self.clone() }
    }

    pub(super) fn open_gate(&self) {
        self.machine.state.lock().gate_closed = false;
        self.machine.gate.notify_all();
    }

    pub(super) fn wait_until_hung(&self) {
        let mut state = self.machine.state.lock();
        while state.hung == 0 {
            self.machine.gate.wait(&mut state);
        }
    }

    /// The bytes of a file, or `None` if there is no such file.
    pub fn contents(&self, path: &Path) -> Option<Vec<u8>> {
        let state = self.machine.state.lock();
        state.names.get(path).map(|pages| pages.lock().view().to_vec())
    }

    /// Durably corrupts a file, even if it is open. Does nothing if the file is missing.
    pub fn damage(&self, path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
        let state = self.machine.state.lock();
        if let Some(pages) = state.names.get(path) {
            pages.lock().damage(change);
        }
    }

    /// Makes every read of the byte at `offset` fail with `EIO`, for as long as the file exists.
    pub fn add_bad_block(&self, path: &Path, offset: usize) {
        let state = self.machine.state.lock();
        if let Some(pages) = state.names.get(path) {
            pages.lock().bad.push(offset);
        }
    }

    /// Simulates a process kill: the returned copy has all the data, and the old handles fail.
    pub fn kill(&self) -> MemDisk {
        let copy = self.fork();
        self.machine.state.lock().off = true;
        copy
    }

    /// Another disk with the same bytes and names, flushed or not, without locks and faults.
    pub fn fork(&self) -> MemDisk {
        let state = self.machine.state.lock();
        let mut copies = Copies::new(|pages| pages.clone());
        let forked = State {
            names: copies.names(&state.names),
            flushed_names: copies.names(&state.flushed_names),
            renaming: state.renaming.iter().map(|change| copies.change(change)).collect(),
            dirs: state.dirs.clone(),
            capacity: state.capacity,
            operations: state.operations,
            ..State::default()
        };
        MemDisk { machine: Arc::new(Machine { state: Mutex::new(forked), ..Machine::default() }) }
    }

    /// Cuts the power and returns the disk as found after a reboot. Call it again on the old disk
    /// to explore another outcome of the same cut.
    pub fn power_cut(&self, cut: PowerCut) -> MemDisk {
        let mut state = self.machine.state.lock();
        state.off = true;
        let (mut fate, kept) = match cut {
            PowerCut::KeepNothing => (UnsyncedPolicy::Lost, 0),
            PowerCut::KeepAll => (UnsyncedPolicy::Kept, state.renaming.len()),
            PowerCut::Seeded(seed) => {
                let mut choices = SplitMix64(seed);
                let kept = choices.below(state.renaming.len() + 1);
                (UnsyncedPolicy::Chosen(choices), kept)
            }
        };
        let mut names = state.flushed_names.clone();
        state.renaming.iter().take(kept).for_each(|change| change.apply(&mut names));
        let mut copies = Copies::new(|pages: &Pages| pages.after_power_cut(&mut fate));
        let names = copies.names(&names);
        let found = State {
            flushed_names: names.clone(),
            names,
            dirs: state.dirs.clone(),
            capacity: state.capacity,
            operations: state.operations,
            ..State::default()
        };
        MemDisk { machine: Arc::new(Machine { state: Mutex::new(found), ..Machine::default() }) }
    }

    /// Lets one operation through, or fails it.
    fn admit(&self, kind: OpKind) -> io::Result<(MutexGuard<'_, State>, Verdict)> {
        let mut state = self.machine.state.lock();
        state.operations += 1;
        if state.off {
            return Err(io::Error::other("the power is off"));
        }
        let mut verdict = Verdict::Go;
        state.faults.retain_mut(|fault| {
            if verdict != Verdict::Go {
                return true;
            }
            verdict = fault.strike(kind);
            verdict == Verdict::Go
        });
        match verdict {
            Verdict::Off => {
                state.off = true;
                Err(io::Error::other("the power went off"))
            }
            Verdict::Fail if kind != OpKind::Sync => Err(io::Error::other("injected fault")),
            verdict => Ok((state, verdict)),
        }
    }

    fn change_name(&self, change: NameChange) -> io::Result<()> {
        let (mut state, _) = self.admit(OpKind::Naming)?;
        change.apply(&mut state.names);
        state.renaming.push(change);
        Ok(())
    }

    fn file(&self, pages: Arc<Mutex<Pages>>) -> Arc<dyn DiskFile> {
        Arc::new(MemFile { disk: self.clone(), pages })
    }
}

impl State {
    fn used(&self) -> u64 {
        self.names.values().map(|pages| pages.lock().len() as u64).sum()
    }

    fn has_room(&self, growth: u64) -> io::Result<()> {
        match self.capacity {
            Some(capacity) if growth > 0 && self.used() + growth > capacity => {
                Err(io::ErrorKind::StorageFull.into())
            }
            _ => Ok(()),
        }
    }
}

impl Disk for MemDisk {
    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        let (state, _) = self.admit(OpKind::Read)?;
        let pages = state.names.get(path).cloned();
        drop(state);
        pages.map(|pages| self.file(pages)).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        let pages = Arc::new(Mutex::new(Pages::default()));
        self.change_name(NameChange::Link(path.to_path_buf(), pages.clone()))?;
        Ok(self.file(pages))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        if !self.machine.state.lock().names.contains_key(from) {
            return Err(io::ErrorKind::NotFound.into());
        }
        self.change_name(NameChange::Rename(from.to_path_buf(), to.to_path_buf()))
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        if !self.machine.state.lock().names.contains_key(path) {
            return Err(io::ErrorKind::NotFound.into());
        }
        self.change_name(NameChange::Unlink(path.to_path_buf()))
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        let (state, _) = self.admit(OpKind::Read)?;
        if !state.dirs.contains(dir) {
            return Err(io::ErrorKind::NotFound.into());
        }
        let inside = state.names.keys().filter(|path| path.parent() == Some(dir));
        Ok(inside.filter_map(|path| Some(path.file_name()?.to_str()?.to_owned())).collect())
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        let (mut state, verdict) = self.admit(OpKind::Sync)?;
        if verdict != Verdict::Go {
            return Err(io::Error::other("injected fault"));
        }
        let (here, elsewhere): (Vec<_>, Vec<_>) = std::mem::take(&mut state.renaming)
            .into_iter()
            .partition(|change| change.dir() == Some(dir));
        here.iter().for_each(|change| change.apply(&mut state.flushed_names));
        state.renaming = elsewhere;
        Ok(())
    }

    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        let (mut state, _) = self.admit(OpKind::Naming)?;
        state.dirs.extend(dir.ancestors().map(Path::to_path_buf));
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<Option<LockGuard>> {
        let (mut state, _) = self.admit(OpKind::Read)?;
        if !state.locks.insert(path.to_path_buf()) {
            return Ok(None);
        }
        Ok(Some(LockGuard::new(MemLock { disk: self.clone(), path: path.to_path_buf() })))
    }

    fn available_bytes(&self, _dir: &Path) -> Option<u64> {
        let state = self.machine.state.lock();
        state.capacity.map(|capacity| capacity.saturating_sub(state.used()))
    }

    /// Advances one microsecond per operation, so that timings are deterministic.
    fn monotonic(&self) -> Duration {
        Duration::from_micros(self.operations())
    }
}

#[derive(Debug)]
struct MemLock {
    disk: MemDisk,
    path: PathBuf,
}

impl Drop for MemLock {
    fn drop(&mut self) {
        self.disk.machine.state.lock().locks.remove(&self.path);
    }
}

#[derive(Debug)]
struct MemFile {
    disk: MemDisk,
    pages: Arc<Mutex<Pages>>,
}

impl DiskFile for MemFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let _state = self.disk.admit(OpKind::Read)?;
        self.pages.lock().read(buffer, offset as usize)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let (state, verdict) = self.disk.admit(OpKind::Write)?;
        let growth = (offset + bytes.len() as u64).saturating_sub(self.pages.lock().len() as u64);
        state.has_room(growth)?;
        let mut pages = self.pages.lock();
        if let Verdict::Keep(keep) = verdict {
            pages.write(&bytes[..keep.min(bytes.len())], offset as usize);
            return Err(io::ErrorKind::WriteZero.into());
        }
        pages.write(bytes, offset as usize);
        Ok(())
    }

    fn evict(&self, _bytes: u64) {
        self.disk.machine.state.lock().evictions += 1;
    }

    fn sync_data(&self) -> io::Result<()> {
        let (mut state, verdict) = self.disk.admit(OpKind::Sync)?;
        while state.gate_closed && !state.off {
            state.hung += 1;
            self.disk.machine.gate.notify_all();
            self.disk.machine.gate.wait(&mut state);
            state.hung -= 1;
        }
        if state.off {
            return Err(io::Error::other("the power went off"));
        }
        if verdict != Verdict::Go {
            self.pages.lock().forget_dirty();
            return Err(io::Error::other("injected fault"));
        }
        self.pages.lock().flush();
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        self.sync_data()
    }

    fn size(&self) -> io::Result<u64> {
        let _state = self.disk.admit(OpKind::Read)?;
        Ok(self.pages.lock().len() as u64)
    }

    fn set_size(&self, bytes: u64) -> io::Result<()> {
        let (state, _) = self.disk.admit(OpKind::Write)?;
        let growth = bytes.saturating_sub(self.pages.lock().len() as u64);
        state.has_room(growth)?;
        self.pages.lock().set_len(bytes as usize);
        Ok(())
    }
}
