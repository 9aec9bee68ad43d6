//! Implements openraft's log storage for one group on the shared WAL.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds, RangeInclusive};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use mutants::hook;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::config::millis;
use crate::log::backoff::ElectionBackoff;
use crate::log::codec;
use crate::log::marker::RecoveryMarker;
use crate::log::seed::SeedState;
use crate::log::shared::payload_for;
use crate::log::slots::CHECKED;
use crate::types::{Entry, EntryPayload, LogId, Membership, TypeConfig, Vote};
use crate::wal::{FlushFailed, GroupId, MAX_QUEUED_BYTES, MAX_RECORD_BYTES, Op, Wal};

/// Slots of a group's metadata in the write-ahead log.
pub(crate) mod slot {
    /// The vote of the replica.
    pub(crate) const VOTE: u8 = 0;
    /// The last entry known to be committed; may lag.
    pub(crate) const COMMITTED: u8 = 1;
    /// The last purged entry.
    pub(crate) const PURGED: u8 = 2;
    /// The recovery marker; see [`crate::group::recovery`].
    pub(crate) const RECOVERY: u8 = 3;
    /// The longest election timeout that a leader may rely on: milliseconds, as a little-endian
    /// `u64`. See [`crate::lease::startup`].
    pub(crate) const GRANTED_TIMEOUT: u8 = 4;
    /// 1 while this node is the only voter, 0 afterwards; absent if it never was. It tells whether
    /// there is a peer to rebuild from when the membership itself is unreadable.
    pub(crate) const SOLE_VOTER: u8 = 5;
    /// The shards that share the log; see [`crate::log::range`].
    pub(crate) const RANGE: u8 = 6;
    /// The latest unsafe recovery; see [`crate::log::forced`].
    pub(crate) const FORCED: u8 = 7;
    /// The index of a restored state, as a little-endian `u64`, and its id. See
    /// [`crate::backup::Seed`].
    pub(crate) const SEED: u8 = 16;
}

/// Maximum bytes read for one replication request.
const MAX_READ_BYTES: usize = 8 << 20;

/// The delay before replication tries again to read a damaged entry.
const DAMAGED_READ_DELAY: Duration = Duration::from_millis(200);

/// Queued bytes at which an append waits for the disk, because a full WAL queue stops the replica.
/// The rest of the queue is for the groups that append at the same moment.
const APPEND_QUEUE_BYTES: usize = MAX_QUEUED_BYTES / 8;

const _: () = assert!(MAX_READ_BYTES + MAX_RECORD_BYTES < proto::limits::MAX_PEER_MESSAGE_BYTES);
const _: () = assert!(MAX_RECORD_BYTES < APPEND_QUEUE_BYTES);

/// Number of trailing entries searched for the last entry of a previous leader.
const TAIL_SEARCH_ENTRIES: u64 = 64;

/// The log of one group.
#[derive(Clone)]
pub(crate) struct LogStore {
    wal: Wal,
    group: GroupId,
    /// Written with the next append. Losing it only postpones replay.
    committed: Arc<Mutex<Option<LogId>>>,
    backoff: Arc<ElectionBackoff>,
}

impl LogStore {
    pub(crate) fn new(wal: Wal, group: GroupId) -> Self {
        Self { wal, group, committed: Arc::default(), backoff: Arc::default() }
    }

    /// The backoff that follows each saved vote.
    pub(crate) fn election_backoff(&self) -> &ElectionBackoff {
        &self.backoff
    }

    /// The saved vote. Following a leader saves one too.
    pub(crate) fn vote(&self) -> io::Result<Option<Vote>> {
        let bytes = self.wal.meta(self.group, slot::VOTE);
        bytes.map(|bytes| codec::decode_vote(&bytes)).transpose().map_err(io::Error::other)
    }

    /// The id of the last entry, which may have been purged.
    pub(crate) fn last_log_id(&self) -> io::Result<Option<LogId>> {
        match self.wal.first_last(self.group) {
            Some((_, last)) => Ok(self.read(last, last + 1, usize::MAX)?.first().map(|e| e.log_id)),
            None => self.log_id_slot(slot::PURGED),
        }
    }

    /// Whether the log has, or has last purged, the entry `id`, and so has all entries after it.
    pub(crate) fn continues(&self, id: LogId) -> io::Result<bool> {
        if self.log_id_slot(slot::PURGED)? == Some(id) {
            return Ok(true);
        }
        let ours = self.read(id.index, id.index + 1, usize::MAX)?;
        Ok(ours.first().is_some_and(|entry| entry.log_id == id))
    }

    /// What the replica was restored from.
    pub(crate) fn seed(&self) -> SeedState {
        SeedState::read(&self.wal, self.group)
    }

    /// The value of [`slot::SOLE_VOTER`].
    pub(crate) fn is_sole_voter(&self) -> Option<bool> {
        self.wal.meta(self.group, slot::SOLE_VOTER).map(|value| value[..] == [1])
    }

    /// Updates [`slot::SOLE_VOTER`] without waiting.
    pub(crate) fn set_sole_voter(&self, is_sole: bool) {
        if self.is_sole_voter().unwrap_or(false) != is_sole {
            let data = Bytes::copy_from_slice(&[u8::from(is_sole)]);
            self.queue(vec![Op::Meta { slot: slot::SOLE_VOTER, data }]);
        }
    }

    /// The value of [`slot::GRANTED_TIMEOUT`], or zero.
    pub(crate) fn granted_timeout(&self) -> Duration {
        let Some(bytes) = self.wal.meta(self.group, slot::GRANTED_TIMEOUT) else {
            return Duration::ZERO;
        };
        Duration::from_millis(u64::from_le_bytes(bytes[..].try_into().expect(CHECKED)))
    }

    /// Raises the stored timeout to `timeout`, and blocks until that is durable.
    pub(crate) fn raise_granted_timeout(&self, timeout: Duration) -> Result<(), FlushFailed> {
        if timeout <= self.granted_timeout() {
            return Ok(());
        }
        self.wal.submit_wait(self.group, vec![granted_timeout_op(timeout)])
    }

    /// Lowers the stored timeout to `timeout`. Losing the write only delays voting after a restart.
    pub(crate) fn lower_granted_timeout(&self, timeout: Duration) {
        if timeout < self.granted_timeout() {
            self.queue(vec![granted_timeout_op(timeout)]);
        }
    }

    /// Whether the group is known to have existed before this replica's log began.
    pub(crate) fn has_past(&self) -> bool {
        RecoveryMarker::of(&self.wal, self.group).has_past()
    }

    /// Truncates entries that conflict with a stored snapshot. A crash between installing a
    /// snapshot and truncating the log leaves both, and openraft refuses to start from that state.
    pub(crate) async fn reconcile_with_snapshot(&self, snapshot: LogId) -> io::Result<()> {
        let index = snapshot.index;
        let ours = self.read(index, index + 1, usize::MAX)?;
        if ours.first().is_some_and(|entry| entry.log_id != snapshot) {
            return self.durable(vec![Op::TruncateFrom { index }]).await;
        }
        Ok(())
    }

    /// Completes an interrupted purge. Its two records may be in different batches, and openraft
    /// refuses a log that ends before the purged index.
    pub(crate) fn complete_purge(&self) -> Result<(), FlushFailed> {
        let Some(purged) = self.wal.meta(self.group, slot::PURGED) else { return Ok(()) };
        let index = codec::decode_log_id(&purged).expect(CHECKED).index;
        let first = self.wal.first_last(self.group).map(|(first, _)| first);
        if first.or_else(|| self.wal.next_index(self.group)).is_some_and(|first| first <= index) {
            return self.wal.submit_wait(self.group, vec![Op::PurgeTo { index }]);
        }
        Ok(())
    }

    /// The last entry of a leader before `vote`, within the last [`TAIL_SEARCH_ENTRIES`] entries.
    pub(crate) fn last_before(&self, vote: Vote) -> Option<LogId> {
        let (_, last) = self.wal.first_last(self.group)?;
        let newest =
            self.read((last + 1).saturating_sub(TAIL_SEARCH_ENTRIES), last + 1, usize::MAX).ok()?;
        let older = newest.iter().rev().find(|entry| entry.log_id.leader_id < vote.leader_id);
        older.map(|entry| entry.log_id)
    }

    /// The newest payload for `shard` among those of `indexes` that have not been purged.
    pub(crate) fn newest_payload(
        &self,
        shard: u32,
        indexes: RangeInclusive<u64>,
    ) -> io::Result<Option<Bytes>> {
        let Some((first, last)) = self.wal.first_last(self.group) else { return Ok(None) };
        for index in (first.max(*indexes.start())..=last.min(*indexes.end())).rev() {
            if let Some(entry) = self.read(index, index + 1, usize::MAX)?.pop()
                && let Some(payload) = payload_for(self.group, shard, entry)?
            {
                return Ok(Some(payload));
            }
        }
        Ok(None)
    }

    /// The newest membership among the entries from index `since` on.
    pub(crate) fn newest_membership(&self, since: u64) -> io::Result<Option<Membership>> {
        let Some((first, last)) = self.wal.first_last(self.group) else { return Ok(None) };
        for index in (first.max(since)..=last).rev() {
            let entry = self.read(index, index + 1, usize::MAX)?.pop();
            if let Some(Entry { payload: EntryPayload::Membership(membership), .. }) = entry {
                return Ok(Some(membership));
            }
        }
        Ok(None)
    }

    fn log_id_slot(&self, slot: u8) -> io::Result<Option<LogId>> {
        let bytes = self.wal.meta(self.group, slot);
        bytes.map(|bytes| codec::decode_log_id(&bytes)).transpose().map_err(io::Error::other)
    }

    /// Submits `ops` and waits until they are durable.
    pub(crate) async fn durable(&self, ops: Vec<Op>) -> io::Result<()> {
        let (done, flushed) = oneshot::channel();
        self.wal.submit(self.group, ops, Box::new(move |result| drop(done.send(result))));
        match flushed.await {
            Ok(result) => result.map_err(io::Error::other),
            Err(_) => Err(io::Error::other("the write-ahead log has stopped")),
        }
    }

    /// Submits without waiting. The WAL preserves order, and a failure stops the node.
    pub(crate) fn queue(&self, ops: Vec<Op>) {
        self.wal.submit(self.group, ops, Box::new(|_| {}));
    }

    pub(crate) fn read(&self, from: u64, to: u64, max_bytes: usize) -> io::Result<Vec<Entry>> {
        let entries =
            self.wal.entries(self.group, from..to, max_bytes).map_err(io::Error::other)?;
        let decode = |(index, bytes)| codec::decode_entry(index, &bytes);
        entries.into_iter().map(decode).collect::<Result<_, _>>().map_err(io::Error::other)
    }
}

/// The writes that create a log which continues after the snapshot at `last`, in a term after
/// `term`.
pub(crate) fn begin_after(last: LogId, term: u64, membership: &Membership) -> Vec<Op> {
    let meta = |slot, data| Op::Meta { slot, data };
    let mut ops = vec![
        meta(slot::VOTE, codec::encode_vote(&Vote::new(term, 0))),
        meta(slot::PURGED, codec::encode_log_id(last)),
        Op::PurgeTo { index: last.index },
    ];
    if membership.voter_ids().count() == 1 {
        ops.push(meta(slot::SOLE_VOTER, Bytes::from_static(&[1])));
    }
    ops
}

pub(crate) fn granted_timeout_op(timeout: Duration) -> Op {
    let data = Bytes::copy_from_slice(&millis(timeout).to_le_bytes());
    Op::Meta { slot: slot::GRANTED_TIMEOUT, data }
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> Result<Vec<Entry>, io::Error> {
        let from = match range.start_bound() {
            Bound::Included(&from) => from,
            Bound::Excluded(&before) => before + 1,
            Bound::Unbounded => 0,
        };
        let to = match range.end_bound() {
            Bound::Included(&last) => last + 1,
            Bound::Excluded(&end) => end,
            Bound::Unbounded => u64::MAX,
        };
        self.read(from, to, usize::MAX)
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        self.vote()
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, io::Error> {
        match self.read(start, end, MAX_READ_BYTES) {
            // An error would stop the node. openraft takes no entries for a heartbeat, and the
            // follower gets them from the next leader, or gets a snapshot once they are purged.
            Err(_) if self.wal.damage().is_set() => {
                tokio::time::sleep(DAMAGED_READ_DELAY).await;
                Ok(Vec::new())
            }
            read => read,
        }
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let last_purged_log_id = self.log_id_slot(slot::PURGED)?;
        Ok(LogState { last_purged_log_id, last_log_id: self.last_log_id()? })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        hook!(return super::planted::forget_vote());
        let data = codec::encode_vote(vote);
        self.backoff.measure(self.durable(vec![Op::Meta { slot: slot::VOTE, data }])).await
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        *self.committed.lock() = committed;
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        let waiting = *self.committed.lock();
        let stored = self.log_id_slot(slot::COMMITTED)?;
        Ok(waiting.max(stored))
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<TypeConfig>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + Send,
        I::IntoIter: Send,
    {
        let committed = self.committed.lock().take();
        let mark =
            committed.map(|id| Op::Meta { slot: slot::COMMITTED, data: codec::encode_log_id(id) });
        let mut entries = entries.into_iter().peekable();
        // A log that never had an entry may start at any index; openraft tracks the prefix.
        let begins = entries.peek().map_or(0, |e| e.log_id.index);
        let fresh = begins > 1 && self.wal.next_index(self.group).is_none_or(|next| next == 0);
        let begin = fresh.then(|| Op::PurgeTo { index: begins - 1 });
        let mut ops = Vec::from_iter(begin.into_iter().chain(mark));
        let mut bytes = 0;
        for entry in entries {
            let data = codec::encode_entry(&entry);
            while self.wal.queued_bytes() + bytes + data.len() > APPEND_QUEUE_BYTES {
                self.durable(std::mem::take(&mut ops)).await?;
                bytes = 0;
            }
            bytes += data.len();
            ops.push(Op::Entry { index: entry.log_id.index, data });
        }
        let done = move |result: Result<(), _>| {
            callback.io_completed(result.map_err(io::Error::other));
        };
        self.wal.submit(self.group, ops, Box::new(done));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<(), io::Error> {
        self.queue(vec![Op::TruncateFrom { index: last.map_or(0, |id| id.index + 1) }]);
        Ok(())
    }

    async fn purge(&mut self, upto: LogId) -> Result<(), io::Error> {
        let index = upto.index;
        hook!(let index = super::planted::purge_too_far(&self.wal, self.group, index));
        self.queue(vec![
            Op::Meta { slot: slot::PURGED, data: codec::encode_log_id(upto) },
            Op::PurgeTo { index },
        ]);
        Ok(())
    }
}
