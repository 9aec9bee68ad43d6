//! A per-node wall clock. libfaketime is preloaded into the node and reads its offset from a file.

use std::io;
use std::path::{Path, PathBuf};

/// Library paths of Debian's `libfaketime`, by architecture.
const LIBRARIES: [&str; 3] = [
    "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1",
    "/usr/lib/aarch64-linux-gnu/faketime/libfaketimeMT.so.1",
    "/usr/lib/faketime/libfaketimeMT.so.1",
];

/// An adjustable clock. Changes take effect within a second.
#[derive(Debug)]
pub struct WallClock {
    library: &'static str,
    file: PathBuf,
}

impl WallClock {
    /// Creates an accurate clock controlled by `file`.
    ///
    /// # Errors
    /// If libfaketime is missing or the file cannot be written.
    pub fn create(file: PathBuf) -> io::Result<Self> {
        let library = LIBRARIES.into_iter().find(|library| Path::new(library).exists());
        let library = library.ok_or_else(|| {
            let why = "clock faults require libfaketime (Debian: apt install libfaketime)";
            io::Error::new(io::ErrorKind::NotFound, why)
        })?;
        let clock = Self { library, file };
        clock.set_right()?;
        Ok(clock)
    }

    /// The library to preload.
    pub(super) fn library(&self) -> &'static str {
        self.library
    }

    /// Environment variables that configure libfaketime.
    pub(super) fn environment(&self) -> [(&'static str, PathBuf); 3] {
        [
            ("FAKETIME_TIMESTAMP_FILE", self.file.clone()),
            // Reread the file every second.
            ("FAKETIME_CACHE_DURATION", "1".into()),
            // Only the wall clock is affected.
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
        ]
    }

    /// Sets it ahead, or back.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn jump(&self, ms: i64) -> io::Result<()> {
        let sign = if ms < 0 { '-' } else { '+' };
        let ms = ms.unsigned_abs();
        self.tell(&format!("{sign}{}.{:03}", ms / 1_000, ms % 1_000))
    }

    /// Sets the rate in percent of real time. The clock also jumps by the drift it would have
    /// accumulated since the process started.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn run(&self, percent: u64) -> io::Result<()> {
        self.tell(&format!("+0 x{}.{:02}", percent / 100, percent % 100))
    }

    /// Restores the real time and rate.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn set_right(&self) -> io::Result<()> {
        self.tell("+0 x1")
    }

    /// Replaces the control file atomically.
    fn tell(&self, what: &str) -> io::Result<()> {
        let new = self.file.with_extension("new");
        std::fs::write(&new, what)?;
        std::fs::rename(new, &self.file)
    }
}
