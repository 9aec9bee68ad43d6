//! Disables CPU idle states to reduce wake-up latency.
//!
//! Waking an idle CPU takes a few microseconds, or about 40 on a virtual machine, and a single hold
//! involves nine thread wake-ups. Requesting zero latency through Linux PM QoS
//! (`Documentation/power/pm_qos_interface.rst`) makes idle CPUs poll instead. This affects the
//! whole machine and increases power use.

use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::path::Path;

use crate::failure::{Exit, Failure};

/// Accepts a latency limit in microseconds, which applies until the file is closed.
const DEVICE: &str = "/dev/cpu_dma_latency";

/// Keeps CPU idle states disabled until dropped.
#[derive(Debug)]
pub(crate) struct Awake {
    _device: File,
}

/// Disables idle states on all CPUs. `setting` names the flag or key in error messages.
pub(crate) fn keep_awake(asked_by: &str) -> Result<Awake, Failure> {
    let device = ask(Path::new(DEVICE)).map_err(|error| {
        let failure = Failure::with_exit(Exit::Failed, format!("{asked_by}: {DEVICE}: {error}"));
        failure.hint("disabling CPU idle states requires root or write access to that file")
    })?;
    Ok(Awake { _device: device })
}

fn ask(device: &Path) -> io::Result<File> {
    let mut device = OpenOptions::new().write(true).open(device)?;
    device.write_all(&0_i32.to_ne_bytes())?;
    Ok(device)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wake_up_may_take_no_time() {
        let file = tempfile::NamedTempFile::new().expect("a file can be made");
        let asked = ask(file.path()).expect("it can be written");
        assert_eq!(std::fs::read(file.path()).expect("it can be read"), [0; 4]);
        drop(asked);
        assert!(ask(&file.path().join("not-there")).is_err());
    }
}
