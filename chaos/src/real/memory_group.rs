//! Limits a node's memory by moving its process into a cgroup. Needs root.
//!
//! Existing memory stays charged to the previous cgroup, so the limit applies to new allocations.
//! The kernel kills the process when it exceeds the limit.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use rustix::process::Pid;

/// Mount point and limit file for cgroup v1 and v2.
const ROOTS: [(&str, &str); 2] =
    [("/sys/fs/cgroup/memory", "memory.limit_in_bytes"), ("/sys/fs/cgroup", "memory.max")];

/// Additional bytes that the process may allocate.
const LIMIT: &str = "0";

/// Writing a pid to this file moves the process into the cgroup.
const PROCESSES: &str = "cgroup.procs";

/// A cgroup that is empty except during a fault. Removed on drop.
#[derive(Debug)]
pub struct MemoryGroup {
    folder: PathBuf,
    /// The cgroup that the process returns to.
    root: &'static str,
}

impl MemoryGroup {
    /// Creates the cgroup.
    ///
    /// # Errors
    /// Without root or memory cgroups.
    pub fn create(name: &str) -> io::Result<Self> {
        let mut why = String::new();
        let id = std::process::id();
        for (root, limit) in ROOTS {
            let folder = Path::new(root).join(format!("seatgrid-chaos-{id}-{name}"));
            if let Err(error) = fs::create_dir(&folder) {
                why = error.to_string();
                continue;
            }
            let group = Self { folder, root };
            match fs::write(group.folder.join(limit), LIMIT) {
                Ok(()) => return Ok(group),
                Err(error) => why = error.to_string(),
            }
        }
        let why = format!("memory-limit requires root and memory cgroups: {why}");
        Err(io::Error::new(io::ErrorKind::PermissionDenied, why))
    }

    /// Applies the limit to a process.
    ///
    /// # Errors
    /// If the process is not running.
    pub fn take(&self, process: Pid) -> io::Result<()> {
        fs::write(self.folder.join(PROCESSES), process.as_raw_nonzero().to_string())
    }

    /// Lifts the limit.
    ///
    /// # Errors
    /// If the process is not running.
    pub fn let_go(&self, process: Pid) -> io::Result<()> {
        fs::write(Path::new(self.root).join(PROCESSES), process.as_raw_nonzero().to_string())
    }
}

impl Drop for MemoryGroup {
    fn drop(&mut self) {
        // Removal fails while a process is still exiting; the cgroup then remains until reboot.
        let _ = fs::remove_dir(&self.folder);
    }
}
