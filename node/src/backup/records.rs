//! What the cluster knows about its backups and archives.
//!
//! It is one value in the key-value space of the metadata group. Backups include it, so a restored
//! cluster reports a missing archiver too.

use std::collections::BTreeMap;

use actors::clock::Clock;
use metrics::{describe_gauge, gauge};
use prost::Message as _;
use proto::pb::record_backup_request::Event;
use proto::pb::{self, Problem};

use crate::metadata::seed::exported_value;
use crate::metadata::{Metadata, ProposeError, State, Transaction};
use crate::shards::ShardTable;

const KEY: &str = "backup/records";

/// Archives that are tracked. A further one replaces the one that has not reported for longest.
const MAX_ARCHIVES: usize = 4;

/// The longest time for which one report of a running backup keeps the log.
const MAX_RUNNING_MS: u64 = 300_000;

const MAX_ID_BYTES: usize = 64;

/// Conditional writes before a conflict is reported.
const ATTEMPTS: u32 = 8;

/// The last complete backup, and the progress of the archives.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Records {
    #[prost(message, optional, tag = "1")]
    backup: Option<pb::CompletedBackup>,
    /// In the order of their last reports.
    #[prost(message, repeated, tag = "2")]
    archives: Vec<ArchiveRecord>,
    /// By the id of a running backup, the time until which the log is kept for it.
    #[prost(btree_map = "string, uint64", tag = "3")]
    running: BTreeMap<String, u64>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ArchiveRecord {
    #[prost(message, required, tag = "1")]
    progress: pb::ArchiveProgress,
    /// The log is kept for the archive until this time, in Unix milliseconds.
    #[prost(uint64, tag = "2")]
    keep_until_ms: u64,
    #[prost(uint64, tag = "3")]
    reported_at_ms: u64,
}

impl Records {
    pub(crate) const KEY: &str = KEY;

    pub(crate) fn read(state: &State) -> Self {
        let Some(value) = state.get(KEY) else { return Self::default() };
        Self::decode(&value[..]).expect("the metadata group holds only values that decode")
    }

    /// The archive of an earlier history accepts no more entries, so it needs no log.
    pub(super) fn without_archives_before(mut self, history: u64) -> Self {
        self.archives.retain(|archive| archive.progress.history >= history);
        self
    }

    /// The time of the last complete backup, or 0.
    pub(crate) fn last_backup_ms(&self) -> u64 {
        self.backup.as_ref().map_or(0, |backup| backup.time_ms)
    }

    /// The time that the most advanced archive has reached, or 0.
    pub(crate) fn last_archive_ms(&self) -> u64 {
        self.newest_archive().map_or(0, |archive| archive.time_ms)
    }

    /// The archives that have entries of all shards. Those of an earlier history have ended.
    pub(crate) fn current_archives(&self) -> Vec<pb::ArchiveStatus> {
        let history = self.newest_archive().map_or(0, |archive| archive.history);
        let all = self.archives.iter().map(|record| &record.progress);
        let current = all.filter(|it| it.history == history && it.time_ms > 0);
        current.map(|it| pb::ArchiveStatus { id: it.id.clone(), time_ms: it.time_ms }).collect()
    }

    /// Whether the most advanced archive does not continue the last backup.
    pub(crate) fn archive_needs_backup(&self) -> bool {
        let Some(archive) = self.newest_archive() else { return false };
        self.backup.as_ref().is_none_or(|backup| {
            let mut shards = archive.shards.iter().zip(&backup.last_indexes);
            backup.history < archive.history
                || shards.any(|(range, last)| range.first_index > last.saturating_add(1))
        })
    }

    fn newest_archive(&self) -> Option<&pb::ArchiveProgress> {
        self.newest_record().map(|record| &record.progress)
    }

    fn newest_record(&self) -> Option<&ArchiveRecord> {
        self.archives.iter().max_by_key(|it| (it.progress.history, it.progress.time_ms))
    }

    /// How much of its `--keep-log` the most advanced archiver has used since its last report.
    pub(super) fn keep_log_use(&self, now_ms: u64) -> Option<pb::ResourceUse> {
        self.newest_record().map(|record| pb::ResourceUse {
            resource: pb::Resource::ArchiveKeepLog.into(),
            used: now_ms.saturating_sub(record.reported_at_ms),
            limit: record.keep_until_ms.saturating_sub(record.reported_at_ms),
            ..Default::default()
        })
    }

    /// The first entry that a live archiver needs. That is its last one, which it reads again.
    pub(super) fn first_needed(&self, shard: u32, now_ms: u64) -> Option<u64> {
        let live = self.archives.iter().filter(|archive| archive.keep_until_ms > now_ms);
        // A restore can set time back after the record was written.
        let live = live.filter(|archive| archive.reported_at_ms <= now_ms + MAX_RUNNING_MS);
        live.filter_map(|it| Some(it.progress.shards.get(shard as usize)?.last_index)).min()
    }

    pub(super) fn has_running_backup(&self, now_ms: u64) -> bool {
        self.running.values().any(|&until_ms| is_current(until_ms, now_ms))
    }

    fn apply(&mut self, event: Event, now_ms: u64) {
        match event {
            Event::Backup(new) => {
                let both = self.backup.take().into_iter().chain([new]);
                self.backup = both.max_by_key(|backup| (backup.history, backup.time_ms));
            }
            Event::Archive(progress) => {
                // A single run beside a running archiver must not end the retention.
                let keep_until_ms = self
                    .archives
                    .extract_if(.., |old| old.progress.id == progress.id)
                    .map(|old| old.keep_until_ms)
                    .fold(now_ms.saturating_add(progress.keep_log_ms), u64::max);
                for old in &mut self.archives {
                    if old.progress.history < progress.history {
                        old.keep_until_ms = 0;
                    }
                }
                if self.archives.len() >= MAX_ARCHIVES {
                    self.archives.remove(0);
                }
                self.archives.push(ArchiveRecord {
                    progress,
                    keep_until_ms,
                    reported_at_ms: now_ms,
                });
            }
            Event::Running(pb::RunningBackup { id, keep_log_ms }) => {
                self.running.insert(id, now_ms + keep_log_ms.min(MAX_RUNNING_MS));
                self.running.retain(|_, until_ms| is_current(*until_ms, now_ms));
            }
            Event::ForgetArchives(true) => self.archives.clear(),
            Event::ForgetArchives(false) => {}
        }
    }

    /// Publishes the metrics to the current recorder.
    pub(crate) fn publish(&self) {
        let put = |name: &'static str, help: &'static str, value: u64| {
            describe_gauge!(name, help);
            gauge!(name).set(value as f64);
        };
        put(
            "seatgrid_last_backup_timestamp_seconds",
            "Time of the last complete backup; 0 if there is none.",
            self.last_backup_ms() / 1_000,
        );
        put(
            "seatgrid_last_archive_timestamp_seconds",
            "Time that the log archive has reached on all shards; 0 if there is none.",
            self.last_archive_ms() / 1_000,
        );
        let oldest_ms = self.current_archives().iter().map(|it| it.time_ms).min().unwrap_or(0);
        put(
            "seatgrid_oldest_archive_timestamp_seconds",
            "Time that the least advanced log archive has reached; 0 if there is none.",
            oldest_ms / 1_000,
        );
        put(
            "seatgrid_archive_needs_backup",
            "1 if the log archive does not continue the last backup.",
            self.archive_needs_backup().into(),
        );
    }
}

/// Whether the cluster knew an archive of `history` when it exported this metadata.
#[must_use]
pub fn had_archive(exported: &[u8], history: u64) -> bool {
    let value = exported_value(exported, KEY);
    let records = value.and_then(|it| Records::decode(it).ok()).unwrap_or_default();
    records.archives.iter().any(|it| it.progress.history == history)
}

fn is_current(until_ms: u64, now_ms: u64) -> bool {
    (1..=2 * MAX_RUNNING_MS).contains(&until_ms.saturating_sub(now_ms))
}

/// Stores an event in the metadata group.
pub(super) async fn record(
    metadata: &Metadata,
    shards: &ShardTable,
    clock: &dyn Clock,
    event: Option<Event>,
) -> Result<(), Problem> {
    let event = event.ok_or_else(|| Problem::invalid("event", "an event is required"))?;
    validate(&event, shards.count() as usize)?;
    metadata.adopted_map()?;
    for _ in 0..ATTEMPTS {
        let state = metadata.state();
        let mut records = Records::read(&state);
        records.apply(event.clone(), shards.now(clock).as_unix_ms());
        let unchanged = Transaction::default().expect(KEY, state.get(KEY).cloned());
        match metadata.transact(unchanged.put(KEY, records.encode_to_vec().into())).await {
            Err(ProposeError::Conflict) => {}
            result => return Ok(result?),
        }
    }
    Err(ProposeError::Conflict.into())
}

fn validate(event: &Event, shards: usize) -> Result<(), Problem> {
    let per_shard = |field| Problem::invalid(field, format!("expected {shards}, one per shard"));
    match event {
        Event::Backup(it) if it.last_indexes.len() != shards => Err(per_shard("last_indexes")),
        Event::Archive(it) if it.shards.len() != shards => Err(per_shard("shards")),
        Event::Archive(pb::ArchiveProgress { id, .. })
        | Event::Running(pb::RunningBackup { id, .. })
            if !(1..=MAX_ID_BYTES).contains(&id.len()) =>
        {
            Err(Problem::invalid("id", format!("expected 1 to {MAX_ID_BYTES} bytes")))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn archive(id: &str, history: u64, [first_index, last_index]: [u64; 2], keep: u64) -> Event {
        Event::Archive(pb::ArchiveProgress {
            id: id.to_owned(),
            history,
            time_ms: last_index,
            shards: vec![pb::ArchivedRange { first_index, last_index }],
            keep_log_ms: keep,
        })
    }

    fn backup(history: u64, last: u64) -> Event {
        Event::Backup(pb::CompletedBackup { history, time_ms: last, last_indexes: vec![last] })
    }

    #[test]
    fn the_log_is_kept_for_the_slowest_archiver_until_it_stops_reporting() {
        let mut records = Records::default();
        records.apply(archive("slow", 0, [1, 5], 100), 0);
        records.apply(archive("fast", 0, [1, 8], 200), 0);
        records.apply(archive("fast", 0, [1, 9], 0), 10);
        let needed = [99, 100, 200].map(|now_ms| records.first_needed(0, now_ms));
        assert_eq!(needed, [Some(5), Some(9), None]);
        assert_eq!(records.current_archives().len(), 2);
        records.apply(archive("restored", 1, [50, 60], 100), 20);
        assert_eq!(records.current_archives().len(), 1);
        assert_eq!(records.first_needed(0, 20), Some(60));
        for id in ["a", "b", "c"] {
            records.apply(archive(id, 1, [50, 60], 0), 20);
        }
        assert_eq!(records.archives.len(), MAX_ARCHIVES);
    }

    #[test]
    fn no_log_is_kept_for_the_archive_of_an_earlier_history() {
        let mut records = Records::default();
        records.apply(archive("a", 3, [1, 5], 100), 0);
        let needed = |history| records.clone().without_archives_before(history).first_needed(0, 1);
        assert_eq!([3, 4].map(needed), [Some(5), None]);
    }

    #[test]
    fn an_archive_needs_a_backup_of_its_history_after_its_last_gap() {
        let mut records = Records::default();
        for (event, needs_backup) in [
            (archive("a", 0, [1, 5], 0), true),
            (backup(0, 6), false),
            (archive("a", 0, [8, 9], 0), true),
            (backup(0, 7), false),
            (backup(0, 6), false),
            (archive("b", 1, [1, 20], 0), true),
            (Event::ForgetArchives(true), false),
        ] {
            records.apply(event.clone(), 0);
            assert_eq!(records.archive_needs_backup(), needs_backup, "{event:?}");
        }
    }

    #[test]
    fn a_malformed_event_names_its_field() {
        let field = |event, shards| validate(&event, shards).unwrap_err().field;
        assert_eq!(field(backup(0, 1), 2), "last_indexes");
        assert_eq!(field(archive("a", 0, [1, 1], 0), 2), "shards");
        assert_eq!(field(archive("", 0, [1, 1], 0), 1), "id");
    }
}
