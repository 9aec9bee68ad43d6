//! Selects and replays the part of an archive that a restore asks for.

use backup::archive::Archive;
use backup::manifest::Backup;
use backup::segments::{Continuation, reach_ms};
use futures::TryStreamExt as _;
use node::backup::{Replay, metadata_at, metadata_index};

use super::{is_in_future, now_ms, time_text};
use crate::base::failure::{Exit, Failure};
use crate::base::output::Output;
use crate::base::value;

/// Where the replay of an archive ends.
#[derive(Clone, Copy, Debug)]
pub(super) enum Target {
    /// Before it begins, at the end of the backup.
    Backup,
    /// After the last entry with at most this log time.
    Time(u64),
    /// At the end of each shard's archive.
    Latest,
}

pub(super) fn target(text: &str) -> Result<Target, String> {
    if text == "backup" {
        return Ok(Target::Backup);
    }
    if text == "latest" {
        return Ok(Target::Latest);
    }
    let expected = "expected `latest`, `backup` or a time such as 2030-01-07T09:30:00Z";
    let time: jiff::Timestamp = text.parse().map_err(|_| expected)?;
    Ok(Target::Time(value::unix_ms(time)))
}

/// The part of an archive to replay.
pub(super) struct ReplayPlan {
    archive: Archive,
    /// Indexed by shard id.
    continuations: Vec<Continuation>,
    until_ms: u64,
}

impl ReplayPlan {
    /// Checks all shards, also those of other nodes, so that every node refuses the same times.
    pub(super) async fn new(
        backup: &Backup,
        target: Target,
        archive: Option<Archive>,
    ) -> Result<Self, Failure> {
        let refused = |message: String| Failure::with_exit(Exit::Refused, message);
        if let Target::Time(time_ms) = target
            && time_ms < backup.time_ms()
        {
            let time = time_text(time_ms);
            let earliest = time_text(backup.time_ms());
            let message = format!("cannot restore to {time}: the backup is from {earliest}");
            return Err(refused(message).hint("use an earlier backup"));
        }
        let archive = archive
            .ok_or_else(|| backup::Error::NoArchive(backup.objects.store.location.clone()))?;
        let continuations = archive.continuations(backup).await?;
        let until_ms = match target {
            Target::Backup => backup.time_ms(),
            Target::Time(time_ms) => time_ms,
            Target::Latest => u64::MAX,
        };
        let reach_ms = reach_ms(continuations.iter().map(|shard| shard.time_ms));
        let mut short = continuations.iter().filter(|shard| shard.time_ms <= until_ms);
        let (why, other) = match (short.find_map(|shard| shard.gap), target) {
            (Some(gap), _) => (gap.text(), "use a later backup"),
            (None, Target::Time(time_ms)) if time_ms > reach_ms => {
                ("the archive ends before it".to_owned(), "use `--to latest`")
            }
            (None, _) => return Ok(Self { archive, continuations, until_ms }),
        };
        let hint = if reach_ms >= backup.time_ms() {
            format!("{other}, or a time up to {}", time_text(reach_ms))
        } else {
            format!("{other}, or `--to backup`")
        };
        Err(refused(format!("cannot restore to that time: {why}")).hint(hint))
    }

    pub(super) async fn replay(&self, shard: u32, replay: &mut Replay<'_>) -> Result<(), Failure> {
        let segments = &self.continuations[shard as usize].segments;
        let mut chunks = self.archive.objects.chunks(segments.iter().map(|it| it.name(shard)));
        while let Some(chunk) = chunks.try_next().await? {
            let mut entries = self.archive.entries_after(shard, replay.last(), chunk.entries)?;
            let later = entries.iter().position(|entry| entry.time_ms > self.until_ms);
            let next_ms = later.map(|at| entries[at].time_ms);
            entries.truncate(later.unwrap_or(entries.len()));
            replay.apply(entries).await?;
            if let Some(next_ms) = next_ms {
                return self.check_end(shard, replay.time_ms(), next_ms);
            }
        }
        Ok(())
    }

    /// Where the archive is.
    pub(super) fn location(&self) -> &str {
        &self.archive.objects.store.location
    }

    /// The log time up to which every shard has all of its entries.
    pub(super) fn complete_until_ms(&self) -> u64 {
        self.continuations.iter().map(|it| it.time_ms.min(self.until_ms)).min().unwrap_or(0)
    }

    /// The latest log time that any shard reaches.
    pub(super) fn end_ms(&self) -> u64 {
        self.continuations.iter().map(|it| it.time_ms.min(self.until_ms)).max().unwrap_or(0)
    }

    /// Entries after a jump into the future may really be older than the target.
    fn check_end(&self, shard: u32, last_ms: u64, next_ms: u64) -> Result<(), Failure> {
        if self.until_ms <= last_ms || is_in_future(last_ms) || !is_in_future(next_ms) {
            return Ok(());
        }
        let [last, next, now] = [last_ms, next_ms, now_ms()].map(time_text);
        let message = format!(
            "cannot restore to that time: the log time of shard {shard} jumps from {last} to {next}"
        );
        Err(Failure::with_exit(Exit::Refused, message).hint(format!(
            "use `--to latest --set-time-back {now}` to keep all bookings, or `--to {last}` to \
             drop everything since the jump"
        )))
    }

    /// The metadata at the end of the replay, given that of the backup.
    pub(super) async fn metadata(
        &self,
        backup: &Backup,
        mut metadata: Vec<u8>,
        output: Output,
    ) -> Result<Vec<u8>, Failure> {
        let times = self.archive.metadata_times().await?;
        let (earlier, later) = times.split_at(times.partition_point(|&ms| ms <= self.until_ms));
        let mut exact_until_ms = backup.time_ms();
        if let Some(&time_ms) = earlier.last() {
            let copy = self.archive.metadata(time_ms).await?;
            if metadata_index(&copy) > metadata_index(&metadata) {
                metadata = copy.into();
                exact_until_ms = time_ms;
            }
        }
        let mut lacks_changes = false;
        // The last copy only shows whether anything has changed since.
        for &time_ms in later.first().into_iter().chain(later.last()) {
            let copy = self.archive.metadata(time_ms).await?;
            let merged = metadata_at(&metadata, &copy, self.until_ms);
            (metadata, lacks_changes) = merged.map_err(|why| Failure::new(why.to_string()))?;
        }
        let next = "changes to seasons, tenants and credentials, including revocations";
        if times.is_empty() {
            output.warn(&format!("the archive has no metadata; repeat all later {next}"));
        } else if lacks_changes {
            output.warn(&format!(
                "the metadata has changed since that time; check and repeat the {next}, from {} on",
                time_text(exact_until_ms)
            ));
        }
        Ok(metadata)
    }
}
