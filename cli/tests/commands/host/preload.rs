//! Controls `preload.c`, which makes the host of one process fail.

use std::fs::{self, File};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::process::Command;

/// How a file operation fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// `ENOSPC`, for calls that need space.
    FullDisk,
    /// `EIO`, for every call.
    IoError,
    /// `EMFILE`, for calls that open something.
    NoDescriptor,
    /// The process ends before a call that changes something.
    Exit,
    /// Calls that change something block until the disk is healed.
    Hang,
}

/// The positions in `struct control`.
const CALLS: u64 = 0;
const MONOTONIC_SHIFT: u64 = 5;
const WALL_SHIFT: u64 = 6;
const BAD_BLOCKS: u64 = 7;

pub(super) struct Preload {
    library: PathBuf,
    control: PathBuf,
}

impl Preload {
    /// Compiles the library into `dir`.
    pub(super) fn new(dir: &Path) -> Self {
        let library = dir.join("preload.so");
        let control = dir.join("preload.control");
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/commands/host/preload.c");
        let mut cc = Command::new("cc");
        cc.args(["-shared", "-fPIC", "-Wall", "-Werror", source, "-ldl", "-o"]).arg(&library);
        assert!(cc.status().unwrap().success());
        fs::write(&control, [0; 256]).unwrap();
        Self { library, control }
    }

    /// Makes `command` subject to the faults, which hit the files below `dir`.
    pub(super) fn apply(&self, command: &mut Command, dir: &Path) {
        command.env("LD_PRELOAD", &self.library);
        command.env("PRELOAD_CONTROL", &self.control).env("PRELOAD_DIR", dir);
    }

    /// Starts counting the calls that `fault` can hit. Number `at` fails, and all later ones if it
    /// `lasts`. With 0, none does.
    pub(super) fn arm(&self, fault: Fault, at: u64, lasts: bool) {
        let (error, kinds) = match fault {
            Fault::FullDisk => (libc::ENOSPC, 2),
            Fault::IoError => (libc::EIO, 8),
            Fault::NoDescriptor => (libc::EMFILE, 1),
            Fault::Exit => (0, 4),
            Fault::Hang => (-1, 4),
        };
        self.write(CALLS, &[0, at.cast_signed(), error.into(), lasts.into(), kinds]);
    }

    pub(super) fn heal(&self) {
        self.write(CALLS, &[0; 5]);
    }

    /// The calls counted since [`Self::arm`].
    pub(super) fn calls(&self) -> u64 {
        u64::from_ne_bytes(*fs::read(&self.control).unwrap().first_chunk().unwrap())
    }

    /// Makes reads of these bytes fail with `EIO`, also after their files are renamed. Up to eight.
    pub(super) fn set_bad_blocks(&self, places: &[(PathBuf, u64)]) {
        let mut fields = Vec::new();
        for (path, offset) in places {
            let inode = fs::metadata(path).unwrap().ino();
            // A second name keeps the file system from giving the inode to a new file.
            let _exists = fs::hard_link(path, self.control.with_extension(inode.to_string()));
            fields.extend([inode, *offset].map(u64::cast_signed));
        }
        fields.resize(16, 0);
        self.write(BAD_BLOCKS, &fields);
    }

    pub(super) fn shift_monotonic_clock(&self, seconds: i64) {
        self.write(MONOTONIC_SHIFT, &[seconds]);
    }

    pub(super) fn shift_wall_clock(&self, seconds: i64) {
        self.write(WALL_SHIFT, &[seconds]);
    }

    fn write(&self, field: u64, values: &[i64]) {
        let bytes = Vec::from_iter(values.iter().flat_map(|value| value.to_ne_bytes()));
        let file = File::options().write(true).open(&self.control).unwrap();
        file.write_all_at(&bytes, 8 * field).unwrap();
    }
}
