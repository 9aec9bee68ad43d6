//! The memory that this process uses and may use, and defaults that fit it.

use std::fs;
use std::path::Path;

use toml::Spanned;

use crate::config::Config;
use crate::config::options::MemoryOptions;

/// The part of the memory limit that the active trips get by default.
const TRIPS_DIVISOR: u64 = 3;

/// The part that the calls in progress get.
const CALLS_DIVISOR: u64 = 6;

/// Resident memory of the process in bytes, or 0 if unavailable.
#[must_use]
pub fn resident_bytes() -> u64 {
    kib_field(&fs::read_to_string("/proc/self/status").unwrap_or_default(), "VmRSS:").unwrap_or(0)
}

/// A field of a file in `/proc`, in bytes.
fn kib_field(text: &str, name: &str) -> Option<u64> {
    let kib = text.lines().find_map(|line| line.strip_prefix(name))?.trim().strip_suffix(" kB")?;
    kib.parse::<u64>().ok()?.checked_mul(1024)
}

/// The smallest of the machine's memory and the limits of this process's cgroups, in bytes.
#[must_use]
pub fn limit_bytes() -> Option<u64> {
    limit_below(Path::new("/"))
}

fn limit_below(root: &Path) -> Option<u64> {
    let read = |path: &str| fs::read_to_string(root.join(path)).unwrap_or_default();
    let machine = kib_field(&read("proc/meminfo"), "MemTotal:");
    let mount = root.join("sys/fs/cgroup");
    let groups = read("proc/self/cgroup");
    groups.lines().filter_map(|line| cgroup_limit(&mount, line)).chain(machine).min()
}

/// The limit for one line of `/proc/self/cgroup`, which reads `id:controllers:path`.
fn cgroup_limit(mount: &Path, line: &str) -> Option<u64> {
    let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
    let (mount, files): (_, &[&str]) = match controllers {
        "" => (mount.to_owned(), &["memory.max", "memory.high"]),
        _ if controllers.split(',').any(|name| name == "memory") => {
            (mount.join(controllers), &["memory.limit_in_bytes"])
        }
        _ => return None,
    };
    // Limits are inherited. In a container, the mount's root may be the process's own group.
    let groups = Path::new(group.trim_start_matches('/')).ancestors();
    let paths = groups.flat_map(|group| {
        let directory = mount.join(group);
        files.iter().map(move |file| directory.join(file))
    });
    // Version 2 writes "max" for no limit, and version 1 a huge number.
    paths.filter_map(|path| fs::read_to_string(path).ok()?.trim().parse().ok()).min()
}

/// Lowers the memory settings that the file leaves unset to their share of `limit_bytes`. The rest
/// is left for seat maps, snapshots and connections.
pub fn fit_defaults(config: &mut Config, limit_bytes: u64) {
    let limit_mib = u32::try_from(limit_bytes >> 20).unwrap_or(u32::MAX);
    for (setting, divisor) in
        [(&mut config.memory.remember_mib, 4), (&mut config.storage.log_cache_mib, 16)]
    {
        if setting.span().is_empty() {
            *setting = Spanned::new(0..0, (limit_mib / divisor).max(1).min(*setting.get_ref()));
        }
    }
}

/// The budget of the active trips: the configured one, or their share of `limit_bytes`.
#[doc(hidden)]
#[must_use]
pub fn trip_budget_bytes(options: &MemoryOptions, limit_bytes: u64) -> u64 {
    options.trips_mib.map_or(limit_bytes / TRIPS_DIVISOR, |mib| u64::from(mib) << 20)
}

/// The budget of the calls in progress: the configured one, or their share of `limit_bytes`.
#[doc(hidden)]
#[must_use]
pub fn call_budget_bytes(options: &MemoryOptions, limit_bytes: u64) -> u64 {
    options.calls_mib.map_or(limit_bytes / CALLS_DIVISOR, |mib| u64::from(mib) << 20)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit_mib(cgroup: &str, files: &[(&str, &str)]) -> Option<u64> {
        let root = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, format!("{text}\n")).unwrap();
        };
        write("proc/meminfo", "MemTotal:        8388608 kB\nMemFree: 1 kB");
        write("proc/self/cgroup", cgroup);
        files.iter().for_each(|(path, text)| write(&format!("sys/fs/cgroup/{path}"), text));
        limit_below(root.path()).map(|bytes| bytes >> 20)
    }

    #[test]
    fn the_lowest_limit_of_either_cgroup_version_applies() {
        let gib = "1073741824";
        let unlimited = "9223372036854771712";
        assert_eq!(limit_mib("0::/", &[("memory.max", gib)]), Some(1024));
        assert_eq!(limit_mib("0::/", &[("memory.max", "max"), ("memory.high", gib)]), Some(1024));
        let nested = [("a/b:c/memory.max", "max"), ("a/memory.max", gib)];
        assert_eq!(limit_mib("0::/a/b:c", &nested), Some(1024));
        let v1 = "5:cpu,cpuacct:/docker/x\n4:memory:/docker/x\n0::/";
        assert_eq!(limit_mib(v1, &[("memory/docker/x/memory.limit_in_bytes", gib)]), Some(1024));
        assert_eq!(limit_mib(v1, &[("memory/memory.limit_in_bytes", gib)]), Some(1024));
        assert_eq!(limit_mib(v1, &[("memory/memory.limit_in_bytes", unlimited)]), Some(8192));
        assert_eq!(limit_mib("garbage", &[]), Some(8192));
        assert_eq!(limit_below(Path::new("/nonexistent")), None);
    }

    #[test]
    fn trips_get_a_third_of_the_limit_unless_the_file_sets_their_budget() {
        let budget_mib = |settings: &str| {
            let node = "id = 1, client = '[::1]:1', peer = '[::1]:2', admin = '[::1]:3'";
            let text = format!("[memory]\n{settings}\n[cluster]\nid = 'c'\nnodes = [{{ {node} }}]");
            Config::parse(Path::new("c.toml"), &text).map_err(|error| error.to_string())?;
            let options = crate::StartOptions::parse(Path::new("c.toml"), &text).unwrap();
            Ok::<_, String>(trip_budget_bytes(&options.memory, 3 << 30) >> 20)
        };
        assert_eq!(budget_mib("remember_mib = 8"), Ok(1024));
        assert_eq!(budget_mib("trips_mib = 512"), Ok(512));
        let error = budget_mib("trips_mib = 0").unwrap_err();
        assert!(error.starts_with("c.toml:2: the value must be between 1 and"), "{error}");
        assert!(budget_mib("trip_mib = 512").unwrap_err().contains("unknown field `trip_mib`"));
    }

    #[test]
    fn only_unset_values_shrink() {
        let fitted = |settings: &str, limit_mib: u64| {
            let node = "id = 1, client = '[::1]:1', peer = '[::1]:2', admin = '[::1]:3'";
            let text = format!("{settings}\n[cluster]\nid = 'c'\nnodes = [{{ {node} }}]");
            let mut config = Config::parse(Path::new("c.toml"), &text).unwrap();
            fit_defaults(&mut config, limit_mib << 20);
            [config.memory.reserve_mib, config.memory.remember_mib, config.storage.log_cache_mib]
                .map(Spanned::into_inner)
        };
        assert_eq!(fitted("", 65_536), [1, 1024, 64]);
        assert_eq!(fitted("", 512), [1, 128, 32]);
        assert_eq!(fitted("memory.remember_mib = 1024", 512), [1, 1024, 32]);
    }
}
