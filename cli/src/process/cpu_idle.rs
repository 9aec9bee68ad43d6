//! Disables CPU idle states to reduce wake-up latency.
//!
//! Waking an idle CPU takes a few microseconds, or about 40 on a virtual machine, and a single hold
//! involves nine thread wake-ups. Requesting zero latency through Linux PM QoS
//! (`Documentation/power/pm_qos_interface.rst`) makes idle CPUs poll instead. This affects the
//! whole machine and increases power use.

use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::path::Path;

use crate::base::failure::{Exit, Failure};

/// Accepts a latency limit in microseconds, which applies until the file is closed.
const DEVICE: &str = "/dev/cpu_dma_latency";

/// Keeps CPU idle states disabled until dropped.
#[derive(Debug)]
pub(crate) struct LatencyGuard {
    _device: File,
}

/// Disables idle states on all CPUs. `setting` names the flag or key in error messages.
pub(crate) fn disable_idle_states(setting: &str) -> Result<LatencyGuard, Failure> {
    let device = request_zero_latency(Path::new(DEVICE)).map_err(|error| {
        let failure = Failure::with_exit(Exit::Failed, format!("{setting}: {DEVICE}: {error}"));
        failure.hint("disabling CPU idle states requires root or write access to that file")
    })?;
    Ok(LatencyGuard { _device: device })
}

fn request_zero_latency(device: &Path) -> io::Result<File> {
    let mut device = OpenOptions::new().write(true).open(device)?;
    device.write_all(&0_i32.to_ne_bytes())?;
    Ok(device)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_a_zero_latency_request() {
        let file = tempfile::NamedTempFile::new().expect("a file can be made");
        let device = request_zero_latency(file.path()).expect("it can be written");
        assert_eq!(std::fs::read(file.path()).expect("it can be read"), [0; 4]);
        drop(device);
        assert!(request_zero_latency(&file.path().join("not-there")).is_err());
    }
}
