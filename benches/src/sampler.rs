//! Periodic sampling of server memory and disk usage.

use std::path::PathBuf;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::Duration;

use crate::cost::{self, CpuTicks};

/// Resource usage at one point in time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    /// Memory, in bytes.
    pub resident_bytes: u64,
    /// Disk, in bytes.
    pub disk_bytes: u64,
    /// Machine-wide CPU ticks since boot.
    pub processors: CpuTicks,
}

impl Sample {
    /// Samples the given process trees and directories.
    #[must_use]
    pub fn of(processes: &[u32], folders: &[PathBuf]) -> Self {
        Self {
            resident_bytes: cost::of_trees(processes).resident_bytes,
            disk_bytes: folders.iter().map(|folder| cost::disk_bytes(folder)).sum(),
            processors: CpuTicks::now(),
        }
    }
}

/// A thread that takes a sample after each interval and when stopped.
#[derive(Debug)]
pub struct Sampler {
    stop: Sender<()>,
    thread: JoinHandle<Vec<Sample>>,
}

impl Sampler {
    /// Starts the thread. `intervals` gives the delay before each sample.
    #[must_use]
    pub fn start(
        processes: Vec<u32>,
        folders: Vec<PathBuf>,
        intervals: impl Iterator<Item = Duration> + Send + 'static,
    ) -> Self {
        let (stop, stopped) = mpsc::channel();
        let thread = std::thread::spawn(move || {
            let mut samples = Vec::new();
            for interval in intervals {
                let ends = stopped.recv_timeout(interval) != Err(RecvTimeoutError::Timeout);
                samples.push(Sample::of(&processes, &folders));
                if ends {
                    break;
                }
            }
            samples
        });
        Self { stop, thread }
    }

    /// Ends the thread and returns its samples.
    #[must_use]
    pub fn end(self) -> Vec<Sample> {
        drop(self.stop);
        self.thread.join().expect("reading /proc does not panic")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_include_memory_and_disk() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path();
        std::fs::create_dir(path.join("deep")).expect("a folder in it");
        std::fs::write(path.join("deep/file"), vec![1; 100_000]).expect("a file");
        let intervals = std::iter::repeat_n(Duration::from_millis(5), 3);
        let sampler = Sampler::start(vec![std::process::id()], vec![path.to_owned()], intervals);
        while !sampler.thread.is_finished() {
            std::thread::sleep(Duration::from_millis(1));
        }
        let samples = sampler.end();
        assert_eq!(samples.len(), 3);
        assert!(samples.iter().all(|s| s.resident_bytes > 100_000 && s.disk_bytes >= 100_000));
    }

    #[test]
    fn stopping_takes_a_final_sample() {
        let sampler = Sampler::start(vec![], vec![], std::iter::repeat(Duration::from_secs(3_600)));
        let samples = sampler.end();
        assert_eq!(samples.len(), 1);
        assert_eq!((samples[0].resident_bytes, samples[0].disk_bytes), (0, 0));
    }
}
