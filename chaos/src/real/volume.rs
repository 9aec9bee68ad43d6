//! A loop-mounted ext4 file system for one node. Needs root.
//!
//! Power cuts use the kernel's shutdown ioctl, which stops all writes. Unsynced data is missing
//! after the next mount.

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// The file that consumes all free space.
const FILLER: &str = "filler";

/// Write size when filling the volume.
const FILLER_CHUNK: usize = 64 * 1024;

/// Installation hint for the required tools.
const PROGRAMS: &str = "Debian: apt install e2fsprogs mount util-linux xfsprogs";

/// A mounted file system. It is unmounted when this is dropped.
#[derive(Debug)]
pub struct Volume {
    image: PathBuf,
    mount: PathBuf,
}

impl Volume {
    /// Makes a file system of `mib` MiB in the file `image` and mounts it at the folder `mount`.
    ///
    /// # Errors
    /// Without root, or where one of the programs `mkfs.ext4`, `mount`, `umount`, `fsfreeze` and
    /// `xfs_io` is missing.
    pub fn create(image: PathBuf, mount: PathBuf, mib: u64) -> io::Result<Self> {
        if !rustix::process::geteuid().is_root() {
            let why = "this plan mounts a file system per node and requires root";
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, why));
        }
        // Check for xfs_io now, before the load starts.
        call("xfs_io", ["-V"])?;
        File::create_new(&image)?.set_len(mib * 1024 * 1024)?;
        std::fs::create_dir_all(&mount)?;
        call("mkfs.ext4", [OsStr::new("-q"), OsStr::new("-F"), image.as_os_str()])?;
        let volume = Self { image, mount };
        volume.mount()?;
        Ok(volume)
    }

    /// Where it is mounted.
    #[must_use]
    pub fn folder(&self) -> &Path {
        &self.mount
    }

    /// Cuts the power: from now on every write fails, and what was not flushed is lost.
    ///
    /// # Errors
    /// If the operation fails.
    pub fn cut_power(&self) -> io::Result<()> {
        // Without `-f`, shutdown does not flush the journal.
        let command = [OsStr::new("-x"), OsStr::new("-c"), OsStr::new("shutdown")];
        call("xfs_io", command.into_iter().chain([self.mount.as_os_str()]))
    }

    /// Remounts the volume, as after a reboot.
    ///
    /// # Errors
    /// If it is in use or cannot be mounted.
    pub fn restore_power(&self) -> io::Result<()> {
        call("umount", [&self.mount])?;
        self.mount()
    }

    /// Blocks all writes.
    ///
    /// # Errors
    /// If the volume is already frozen.
    pub fn freeze(&self) -> io::Result<()> {
        call("fsfreeze", [OsStr::new("-f"), self.mount.as_os_str()])
    }

    /// Unblocks writes.
    ///
    /// # Errors
    /// If the volume is not frozen.
    pub fn thaw(&self) -> io::Result<()> {
        call("fsfreeze", [OsStr::new("-u"), self.mount.as_os_str()])
    }

    /// Consumes all free space.
    ///
    /// # Errors
    /// On any I/O error other than a full disk.
    pub fn fill(&self) -> io::Result<()> {
        let filler = self.mount.join(FILLER);
        let direct = i32::try_from(rustix::fs::OFlags::DSYNC.bits()).unwrap_or(0);
        // Finish with small writes, which may fit where a large one does not.
        for size in [FILLER_CHUNK, 4_096, 512] {
            let mut options = File::options();
            let mut file = options.create(true).append(true).custom_flags(direct).open(&filler)?;
            let chunk = vec![0x5A; size];
            loop {
                match io::Write::write(&mut file, &chunk) {
                    Ok(_) => {}
                    Err(full) if full.kind() == io::ErrorKind::StorageFull => break,
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(())
    }

    /// Gives back what [`Volume::fill`] took.
    ///
    /// # Errors
    /// If the operation fails.
    pub fn free(&self) -> io::Result<()> {
        std::fs::remove_file(self.mount.join(FILLER))
    }

    fn mount(&self) -> io::Result<()> {
        let options = ["-o", "loop"].map(OsStr::new);
        call("mount", options.into_iter().chain([self.image.as_os_str(), self.mount.as_os_str()]))
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        // The volume may be frozen. Unmount lazily, because the node may still be exiting.
        let _ = self.thaw();
        let _ = call("umount", [OsStr::new("-l"), self.mount.as_os_str()]);
    }
}

/// Runs a system tool.
fn call<A: AsRef<OsStr>>(program: &str, arguments: impl IntoIterator<Item = A>) -> io::Result<()> {
    let missing = |error: io::Error| {
        let why = format!("cannot run {program}: {error} ({PROGRAMS})");
        io::Error::new(error.kind(), why)
    };
    let Output { status, stderr, .. } =
        Command::new(program).args(arguments).output().map_err(missing)?;
    if status.success() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&stderr);
    Err(io::Error::other(format!("{program}: {status}: {}", said.trim())))
}
