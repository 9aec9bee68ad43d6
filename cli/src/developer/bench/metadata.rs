//! Metadata of a benchmark run: command, commit, date and machine.

use std::fs;
use std::path::Path;
use std::process::Command;

use benches::results::Run;
use jiff::Timestamp;

/// Describes a non-standard build. Set by `deploy/build-tuned`.
const BUILD: Option<&str> = option_env!("SEATGRID_BUILD");

/// Describes the current run.
pub(super) fn this_run() -> Run {
    let mut words = std::env::args();
    let program = words.next().unwrap_or_default();
    let name = program.rsplit('/').next().unwrap_or("seatgrid").to_owned();
    Run {
        command: std::iter::once(name).chain(words).collect::<Vec<_>>().join(" "),
        commit: commit().into_iter().chain(BUILD.map(str::to_owned)).collect::<Vec<_>>().join(", "),
        date: Timestamp::now().strftime("%Y-%m-%d %H:%M UTC").to_string(),
        machine: machine(),
    }
}

/// The Git commit of the working directory, if any.
fn commit() -> Option<String> {
    let output = Command::new("git").args(["describe", "--always", "--dirty"]).output().ok()?;
    let output = output.status.success().then_some(output.stdout)?;
    Some(String::from_utf8(output).ok()?.trim().to_owned())
}

fn machine() -> String {
    let read = |path: &str| fs::read_to_string(path).unwrap_or_default();
    let after = |text: &str, key: &str| {
        let line = text.lines().find(|line| line.starts_with(key))?;
        Some(line.split_once(':')?.1.trim().to_owned())
    };
    let processor = after(&read("/proc/cpuinfo"), "model name");
    let memory = after(&read("/proc/meminfo"), "MemTotal");
    let kib: u64 = memory.and_then(|text| text.split(' ').next()?.parse().ok()).unwrap_or(0);
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    format!(
        "{}, {cores} cores, {} GiB, Linux {}, data on {}",
        processor.unwrap_or_else(|| "unknown processor".to_owned()),
        kib.div_ceil(1 << 20),
        read("/proc/sys/kernel/osrelease").trim(),
        file_system(&read("/proc/mounts"), &std::env::temp_dir())
            .unwrap_or("an unknown file system"),
    )
}

/// Finds a folder's file system type in `/proc/mounts`. The longest matching mount point wins, and
/// the last entry breaks ties.
fn file_system<'a>(mounts: &'a str, folder: &Path) -> Option<&'a str> {
    let mounts = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        Some((Path::new(fields.next()?), fields.next()?))
    });
    let above = mounts.filter(|(point, _)| folder.starts_with(point));
    above.max_by_key(|(point, _)| point.components().count()).map(|(_, kind)| kind)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    #[test]
    fn the_longest_mount_point_wins() {
        let mounts = "root / rootfs rw 0 0\n/dev/a / ext4 rw 0 0\ntmpfs /tmp tmpfs rw 0 0\n";
        let of = |folder: &str| super::file_system(mounts, Path::new(folder));
        assert_eq!(
            (of("/tmp/x"), of("/tmpx"), of("/home")),
            (Some("tmpfs"), Some("ext4"), Some("ext4"))
        );
    }

    #[test]
    fn metadata_includes_machine_and_date() {
        let run = super::this_run();
        assert!(run.machine.contains("cores") && run.machine.contains("GiB"), "{run:?}");
        assert!(run.date.ends_with("UTC") && !run.command.contains('/'), "{run:?}");
    }
}
