//! Tells a block that cannot be read from a device that has failed.
//!
//! A bad sector gives `EIO`, and so does a failed checksum on btrfs or ZFS. That is damage to those
//! bytes. But a volume that is detached for a moment gives `EIO` too, and has lost nothing. So the
//! error counts as damage only if it repeats while the device writes and reads another file.

use std::io;
use std::path::Path;

use parking_lot::Mutex;

use super::{Disk, PAGE_BYTES, evict_all};

/// The same number on every Unix.
pub(super) const EIO: i32 = 5;

/// Reads that follow the first failure. The device is probed before each.
const RETRIES: usize = 2;

/// The file that is written and read back. It exists only during a probe.
const PROBE_FILE: &str = "PROBE";

/// Concurrent probes would use the same file.
static PROBING: Mutex<()> = Mutex::new(());

/// Runs `read`, and returns `None` if it meets a bad block. `dir` is a directory on the same
/// device.
///
/// # Errors
/// When `read` fails for any other cause, such as a device that fails as a whole.
#[doc(hidden)]
pub fn read_unless_bad<T>(
    disk: &dyn Disk,
    dir: &Path,
    mut read: impl FnMut() -> io::Result<T>,
) -> io::Result<Option<T>> {
    let mut retries = 0;
    loop {
        let error = match read() {
            Err(error) if is_eio(&error) => error,
            result => return result.map(Some),
        };
        if retries == RETRIES {
            return Ok(None);
        }
        if probe(disk, dir).is_err() {
            return Err(error);
        }
        retries += 1;
    }
}

pub(super) fn is_eio(error: &io::Error) -> bool {
    error.raw_os_error() == Some(EIO)
}

/// Writes a page, and reads it back from the device.
fn probe(disk: &dyn Disk, dir: &Path) -> io::Result<()> {
    let _probing = PROBING.lock();
    let path = dir.join(PROBE_FILE);
    let file = disk.create(&path)?;
    let mut page = [1; PAGE_BYTES];
    let mut write_and_read = || {
        file.write_at(&page, 0)?;
        file.sync_data()?;
        evict_all(&*file)?;
        file.read_at(&mut page, 0)
    };
    let probed = write_and_read();
    probed.and(disk.remove(&path))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::{Fault, MemDisk};

    /// The outcome of a read that fails `failures` times with `error`.
    fn outcome(disk: &MemDisk, mut failures: u32, error: i32) -> Result<Option<()>, Option<i32>> {
        let read = || match failures.checked_sub(1) {
            Some(left) => {
                failures = left;
                Err(io::Error::from_raw_os_error(error))
            }
            None => Ok(()),
        };
        read_unless_bad(disk, Path::new("/data"), read).map_err(|error| error.raw_os_error())
    }

    #[test]
    fn only_a_repeated_eio_on_a_working_device_is_damage() {
        const EMFILE: i32 = 24;
        let disk = MemDisk::new();
        assert_eq!(outcome(&disk, 2, EIO), Ok(Some(())));
        assert_eq!(outcome(&disk, 3, EIO), Ok(None));
        assert_eq!(outcome(&disk, 3, EMFILE), Err(Some(EMFILE)));
        for fault in [Fault::FailWrite { after: 0 }, Fault::FailSync { after: 1 }] {
            disk.inject(fault);
            assert_eq!(outcome(&disk, 3, EIO), Err(Some(EIO)), "{fault:?}");
        }
        assert_eq!(disk.used(), 0, "no probe is left");
    }
}
