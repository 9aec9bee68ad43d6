//! Keeps audit alarms across restarts.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use proto::pb::AuditAlarm;
use tracing::error;

use crate::data_dir::durable_file;

pub(crate) const FILE: &str = "AUDIT_ALARMS";

#[derive(prost::Message)]
struct Alarms {
    #[prost(btree_map = "uint32, message", tag = "1")]
    by_shard: BTreeMap<u32, AuditAlarm>,
}

/// A failure is only logged, because the next audit raises a lost alarm again.
#[derive(Clone, Default)]
pub(crate) struct AlarmFile(PathBuf);

/// See [`durable_file::ensure_decodable`].
pub(crate) fn ensure_decodable(data_dir: &Path) -> Result<(), String> {
    durable_file::ensure_decodable::<Alarms>(&AlarmFile::of(data_dir).0)
}

impl AlarmFile {
    pub(crate) fn of(data_dir: &Path) -> Self {
        Self(data_dir.join(FILE))
    }

    pub(super) fn load(&self) -> BTreeMap<u32, AuditAlarm> {
        let read = durable_file::read_message::<Alarms>(&self.0);
        let read = read.inspect_err(|error| error!(%error, "cannot read the audit alarms"));
        read.ok().flatten().unwrap_or_default().by_shard
    }

    pub(crate) fn write(&self, by_shard: BTreeMap<u32, AuditAlarm>) -> std::io::Result<()> {
        durable_file::write_message(&self.0, &Alarms { by_shard })
    }

    pub(super) async fn save(self, by_shard: BTreeMap<u32, AuditAlarm>) {
        if let Ok(Err(error)) = raft::runtime::blocking(move || self.write(by_shard)).await {
            error!(%error, "cannot store the audit alarms");
        }
    }
}
