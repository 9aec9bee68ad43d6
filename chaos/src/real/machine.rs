//! Per-node host resources that faults can manipulate.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use super::failing_calls::FailingCalls;
use super::fault::Need;
use super::memory_group::MemoryGroup;
use super::volume::Volume;
use super::wall_clock::WallClock;

/// A node's data directory and optional volume, clock, libfiu controller and cgroup.
#[derive(Debug)]
pub struct Machine {
    data_dir: PathBuf,
    volume: Option<Volume>,
    clock: Option<WallClock>,
    calls: Option<FailingCalls>,
    memory: Option<MemoryGroup>,
}

impl Machine {
    /// Creates the resources in `needs`, under `name` in `dir`. A volume has `disk_mib` MiB.
    ///
    /// # Errors
    /// If privileges or tools are missing.
    pub fn create(
        needs: &BTreeSet<Need>,
        disk_mib: u64,
        dir: &Path,
        name: &str,
    ) -> io::Result<Self> {
        let mut data_dir = dir.join(name);
        let mut volume = None;
        let mut clock = None;
        if needs.contains(&Need::Volumes) {
            let mounted = Volume::create(dir.join(format!("{name}.ext4")), data_dir, disk_mib)?;
            data_dir = mounted.folder().join("data");
            volume = Some(mounted);
        }
        if needs.contains(&Need::Clocks) {
            clock = Some(WallClock::create(dir.join(format!("{name}.clock")))?);
        }
        let mut calls = None;
        if needs.contains(&Need::Calls) {
            calls = Some(FailingCalls::create(dir.join(format!("{name}.calls")))?);
        }
        let mut memory = None;
        if needs.contains(&Need::Memory) {
            memory = Some(MemoryGroup::create(name)?);
        }
        Ok(Self { data_dir, volume, clock, calls, memory })
    }

    /// The node's data directory.
    #[must_use]
    pub fn data_dir(&self) -> &Path {
        &self.data_dir
    }

    /// Its file system.
    ///
    /// # Errors
    /// If it has none of its own.
    pub fn volume(&self) -> io::Result<&Volume> {
        self.volume.as_ref().ok_or_else(|| missing("file system"))
    }

    /// Its clock.
    ///
    /// # Errors
    /// If it has none of its own.
    pub fn clock(&self) -> io::Result<&WallClock> {
        self.clock.as_ref().ok_or_else(|| missing("clock"))
    }

    /// The system call fault controller.
    ///
    /// # Errors
    /// If the node has none.
    pub fn calls(&self) -> io::Result<&FailingCalls> {
        self.calls.as_ref().ok_or_else(|| missing("libfiu controller"))
    }

    /// The memory cgroup.
    ///
    /// # Errors
    /// If the node has none.
    pub fn memory(&self) -> io::Result<&MemoryGroup> {
        self.memory.as_ref().ok_or_else(|| missing("memory cgroup"))
    }

    /// Environment variables for the node's process.
    pub(super) fn environment(&self) -> Vec<(&'static str, OsString)> {
        let clock = self.clock.as_ref();
        let calls = self.calls.as_ref();
        let libraries = clock.map(WallClock::library).into_iter();
        let libraries = libraries.chain(calls.iter().flat_map(|_| FailingCalls::libraries()));
        let libraries: Vec<&str> = libraries.collect();
        let clock = clock.map(WallClock::environment).into_iter().flatten();
        let told = clock.chain(calls.map(FailingCalls::environment));
        let mut environment: Vec<_> = told.map(|(name, path)| (name, path.into())).collect();
        if !libraries.is_empty() {
            environment.push(("LD_PRELOAD", libraries.join(" ").into()));
        }
        environment
    }
}

fn missing(what: &str) -> io::Error {
    io::Error::other(format!("the node has no dedicated {what}"))
}
