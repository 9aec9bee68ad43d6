//! CPU, memory and disk usage of processes on Linux.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Duration;

/// `USER_HZ`, which is 100 on all Debian architectures.
const TICKS_PER_SECOND: u64 = 100;

/// The unit of `st_blocks` in stat(2), independent of the file system.
const BLOCK_BYTES: u64 = 512;

/// Resource usage of a set of processes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// Cumulative user and system CPU time.
    pub processor: Duration,
    /// Proportional set size, so shared pages count once. 0 if access is denied.
    pub resident_bytes: u64,
}

/// Usage of `roots` and their descendants, including the CPU time of exited children.
#[must_use]
pub fn of_trees(roots: &[u32]) -> Cost {
    let all: Vec<(u32, u32)> = processes();
    let mut tree: BTreeSet<u32> = roots.iter().copied().collect();
    loop {
        let before = tree.len();
        tree.extend(
            all.iter()
                .filter(|(_, parent)| tree.contains(parent))
                .map(|(id, _)| *id)
                .collect::<Vec<_>>(),
        );
        if tree.len() == before {
            break;
        }
    }
    tree.into_iter().filter_map(of).fold(Cost::default(), |sum, one| Cost {
        processor: sum.processor + one.processor,
        resident_bytes: sum.resident_bytes + one.resident_bytes,
    })
}

/// Usage of this process.
#[must_use]
pub fn own() -> Cost {
    of(std::process::id()).unwrap_or_default()
}

/// Disk space allocated under `folder`. Files deleted during the scan count as 0.
#[must_use]
pub fn disk_bytes(folder: &Path) -> u64 {
    let Ok(entries) = fs::read_dir(folder) else { return 0 };
    let of_entry = |entry: fs::DirEntry| match entry.metadata() {
        Ok(meta) if meta.is_dir() => disk_bytes(&entry.path()),
        Ok(meta) => meta.blocks() * BLOCK_BYTES,
        Err(_) => 0,
    };
    entries.flatten().map(of_entry).sum()
}

/// Machine-wide CPU time, since boot or over an interval.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CpuTicks {
    /// Total ticks.
    all: u64,
    /// Steal ticks; see proc_stat(5).
    stolen: u64,
}

impl CpuTicks {
    /// Reads the ticks since boot, or zero if `/proc/stat` is unavailable.
    #[must_use]
    pub fn now() -> Self {
        fs::read_to_string("/proc/stat").map_or(Self::default(), |stat| Self::read(&stat))
    }

    fn read(stat: &str) -> Self {
        // user nice system idle iowait irq softirq steal; the first two include guest time.
        let first = stat.lines().next().unwrap_or_default().split_whitespace().skip(1).take(8);
        let ticks: Vec<u64> = first.filter_map(|ticks| ticks.parse().ok()).collect();
        Self { all: ticks.iter().sum(), stolen: ticks.get(7).copied().unwrap_or(0) }
    }

    /// The ticks elapsed since `earlier`.
    #[must_use]
    pub fn since(self, earlier: Self) -> Self {
        let all = self.all.saturating_sub(earlier.all);
        Self { all, stolen: self.stolen.saturating_sub(earlier.stolen) }
    }

    /// The sum of two intervals.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self { all: self.all + other.all, stolen: self.stolen + other.stolen }
    }

    /// Steal time as a fraction of the total.
    #[must_use]
    pub fn stolen(self) -> f64 {
        self.stolen as f64 / self.all.max(1) as f64
    }
}

/// Every process with its parent.
fn processes() -> Vec<(u32, u32)> {
    let Ok(entries) = fs::read_dir("/proc") else { return Vec::new() };
    let ids = entries.flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    ids.filter_map(|id: u32| Some((id, field(&stat(id)?, 4)? as u32))).collect()
}

fn of(id: u32) -> Option<Cost> {
    let stat = stat(id)?;
    // utime, stime, cutime and cstime.
    let ticks: u64 = (14..=17).filter_map(|number| field(&stat, number)).sum();
    let processor = Duration::from_millis(ticks * 1_000 / TICKS_PER_SECOND);
    let resident_bytes = proportional_bytes(id).unwrap_or(0);
    Some(Cost { processor, resident_bytes })
}

/// The proportional set size of a process.
fn proportional_bytes(id: u32) -> Option<u64> {
    let rollup = fs::read_to_string(format!("/proc/{id}/smaps_rollup")).ok()?;
    let line = rollup.lines().find_map(|line| line.strip_prefix("Pss:"))?;
    let kib: u64 = line.split_whitespace().next()?.parse().ok()?;
    Some(kib * 1_024)
}

fn stat(id: u32) -> Option<String> {
    fs::read_to_string(format!("/proc/{id}/stat")).ok()
}

/// Reads a field by its number in proc(5). Field 2, the name in parentheses, may contain spaces.
fn field(stat: &str, number: usize) -> Option<u64> {
    let (_, rest) = stat.rsplit_once(") ")?;
    rest.split(' ').nth(number - 3)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_process_reports_cpu_time_and_memory() {
        let before = own();
        let mut sum = 0_u64;
        while own().processor < before.processor + Duration::from_millis(50) {
            sum = (0..1_000_000).fold(sum, |sum, n| sum ^ (sum << 1) ^ n);
        }
        assert!(own().resident_bytes > 100_000, "{sum}");
    }

    #[test]
    fn steal_is_a_fraction_of_all_cpu_time() {
        let before =
            CpuTicks::read("cpu  700 0 100 150 10 0 20 20 7 0\ncpu0 1 1 1 1 1 1 1 1 1 1\n");
        let after = CpuTicks::read("cpu  760 0 110 170 10 0 20 30 7 0\n");
        assert_eq!(before, CpuTicks { all: 1_000, stolen: 20 });
        assert_eq!(after.since(before).stolen(), 0.1);
        assert_eq!(after.since(before).and(after.since(before)).stolen(), 0.1);
        assert_eq!(CpuTicks::read("").stolen(), 0.0);
        assert!(CpuTicks::now().all > 0);
    }

    #[test]
    fn child_processes_are_included() {
        let mut child = std::process::Command::new("sleep").arg("10").spawn().expect("a sleep");
        let alone = own().resident_bytes;
        let tree = of_trees(&[std::process::id()]).resident_bytes;
        child.kill().and_then(|()| child.wait()).expect("it ends");
        assert!(tree > alone, "{tree} {alone}");
    }
}
