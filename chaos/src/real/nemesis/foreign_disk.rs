//! The `foreign-disk` fault: a node must refuse to start on another node's data.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::Duration;

use super::{Fired, Nemesis, find_dead};

/// Subdirectory for the node's own data during the fault. It is inside the data directory, which
/// may be a separate file system.
const OWN: &str = "own-data";

/// Part of the error that a node prints when it finds another node's data.
const REFUSAL: &str = "IDENTITY.toml says node";

impl Nemesis {
    /// Restarts nodes on a copy of another node's data, expects them to exit, then restores their
    /// data.
    pub(super) async fn exchange_disks(&self, fired: &mut Fired) -> io::Result<()> {
        let mut processes = self.free_processes(fired).await?;
        for process in &mut processes {
            find_dead(process, fired)?;
        }
        let nodes = fired.nodes.clone();
        self.note_moment(fired, &nodes).await;
        for (&id, process) in nodes.iter().zip(&mut processes) {
            let mut others = self.others(id).filter_map(|id| self.cluster.process_if_free(id));
            let other = others
                .next()
                .ok_or_else(|| io::Error::other("all other nodes are locked by other faults"))?;
            process.kill().await?;
            set_aside(process.data_dir())?;
            if let Err(error) = copy(other.data_dir(), process.data_dir()) {
                take_back(process.data_dir())?;
                return Err(error);
            }
            process.start()?;
        }
        let refused = self.wait_for_the_end(&mut processes, fired, "has another node's data").await;
        // An exit for any other reason does not count as detection.
        let others = refused.iter().flatten().filter(|end| !end.contains(REFUSAL)).cloned();
        fired.found_dead.extend(others);
        for process in &mut processes {
            if process.is_started() {
                process.kill().await?;
            }
            take_back(process.data_dir())?;
        }
        tokio::time::sleep(Duration::from_millis(fired.step.for_ms)).await;
        processes.iter_mut().try_for_each(|process| process.start())?;
        refused.map(drop)
    }
}

fn set_aside(dir: &Path) -> io::Result<()> {
    let own = dir.join(OWN);
    fs::create_dir(&own)?;
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_name() != OWN {
            fs::rename(entry.path(), own.join(entry.file_name()))?;
        }
    }
    Ok(())
}

fn take_back(dir: &Path) -> io::Result<()> {
    let own = dir.join(OWN);
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        match entry.file_type()?.is_dir() {
            _ if entry.file_name() == OWN => {}
            true => fs::remove_dir_all(entry.path())?,
            false => fs::remove_file(entry.path())?,
        }
    }
    for entry in fs::read_dir(&own)? {
        let entry = entry?;
        fs::rename(entry.path(), dir.join(entry.file_name()))?;
    }
    fs::remove_dir(own)
}

/// Copies a running node's directory, skipping files that are deleted meanwhile.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let path = entry?.path();
        let to = to.to_owned();
        let to = to.join(path.file_name().unwrap_or_default());
        let copied = if path.is_dir() { copy(&path, &to) } else { fs::copy(&path, &to).map(drop) };
        match copied {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_gets_its_own_disk_back_after_a_foreign_one() {
        let mine = tempfile::tempdir().unwrap();
        let other = tempfile::tempdir().unwrap();
        for (dir, text) in [(&mine, "mine"), (&other, "other")] {
            fs::create_dir(dir.path().join("wal")).unwrap();
            fs::write(dir.path().join("wal/segment"), text).unwrap();
        }
        fs::write(other.path().join("more"), "other").unwrap();
        let read = || fs::read_to_string(mine.path().join("wal/segment")).unwrap();
        set_aside(mine.path()).unwrap();
        copy(other.path(), mine.path()).unwrap();
        assert_eq!(read(), "other");
        take_back(mine.path()).unwrap();
        assert_eq!(read(), "mine");
        assert_eq!(fs::read_dir(mine.path()).unwrap().count(), 1);
    }
}
