//! The shard's side of the change feed: reads and consumer groups.

use std::time::Duration;

use raft::runtime;
use raft::snapshot::ShardSnapshots;

use super::changes::GroupReply;
use super::{ReadFailure, Shard, ShardHandle, ShardMessage};
use crate::feed::{
    Cursor, FeedBatch, FeedChange, FeedError, FeedInfo, Group, GroupCommand, GroupError,
    RewindStart, SeatChanges, TripState,
};
use crate::ids::{SeatNo, Timestamp, TripId};
use crate::request::Failure;
use crate::seat_map::SeatMap;

/// How long a group command may take to commit.
const GROUP_TIMEOUT: Duration = Duration::from_secs(3);

/// Pages that a search for a trip's recent changes reads: 16 MiB.
const MAX_TRIP_PAGES: usize = 256;

impl ShardHandle {
    /// Reads up to `max` changes from this replica. With 0 it only resolves the cursor.
    pub async fn read_feed(&self, cursor: Cursor, max: usize) -> Result<FeedBatch, FeedError> {
        self.read_feed_if(Shard::check_offsets, cursor, max).await
    }

    /// Like [`ShardHandle::read_feed`], for the restore of `trip`. It also reads from a replica
    /// that skips commands, and says whether any of those were for `trip`.
    #[doc(hidden)]
    pub async fn read_feed_for(
        &self,
        trip: TripId,
        cursor: Cursor,
        max: usize,
    ) -> Result<(FeedBatch, bool), FeedError> {
        let batch = self.read_feed_if(|_| Ok(()), cursor, max).await?;
        let has_skipped = self.inspect(move |shard| {
            shard.directory.find(trip.as_str()).is_some_and(|number| shard.has_skipped(number))
        });
        Ok((batch, has_skipped.await?))
    }

    async fn read_feed_if(
        &self,
        check: fn(&Shard) -> Result<(), ReadFailure>,
        cursor: Cursor,
        max: usize,
    ) -> Result<FeedBatch, FeedError> {
        self.read_pages(
            move |shard| {
                check(shard)?;
                Ok((shard.changes.feed.select(cursor)?, shard.directory.layouts.clone()))
            },
            move |(pages, layouts), snapshots| {
                pages.batch(snapshots, &|digest| layouts.get(digest), cursor, max)
            },
        )
        .await
    }

    /// Waits until this replica has the change with this offset.
    pub async fn feed_reaches(&self, offset: u64) {
        // The handle owns the sender, so the channel cannot close.
        let _ = self.signals.feed_end.subscribe().wait_for(|&end| end > offset).await;
    }

    /// The retained offsets and the consumer groups on this replica.
    pub async fn feed_info(&self) -> Result<FeedInfo, ReadFailure> {
        self.inspect(|shard| shard.check_offsets().map(|()| shard.changes.info())).await?
    }

    /// Like [`ShardHandle::feed_info`], also on a replica that skips a damaged trip. Its feed then
    /// ends at the last offset that is known to be that of an intact replica.
    pub async fn describe_feed(&self) -> Result<FeedInfo, ReadFailure> {
        self.inspect(|shard| {
            let mut info = shard.changes.info();
            if let Some(skips) = shard.directory.damaged.skips() {
                let group_offsets = info.groups.iter().map(|group| group.offset);
                info.end_offset = group_offsets.fold(skips.common_feed_end, u64::max);
                info.first_offset = info.first_offset.min(info.end_offset);
            }
            info
        })
        .await
    }

    /// The changes that led to a state and list one of these seat numbers. The search is bounded as
    /// for [`ShardHandle::recent_feed`].
    pub async fn seat_changes(
        &self,
        trip: TripState,
        seats: Vec<SeatNo>,
    ) -> Result<SeatChanges, FeedError> {
        let id = trip.id.clone();
        let select = move |shard: &Shard| {
            Ok(shard.changes.feed.select_trip(&id, Timestamp::default(), MAX_TRIP_PAGES))
        };
        self.read_pages(select, move |pages, snapshots| {
            pages.seat_changes(snapshots, &trip, &seats)
        })
        .await
    }

    /// The changes that led to a state and have a version above `after`, oldest first and without
    /// definitions. The search is bounded, so the oldest may be missing even if they are retained.
    pub async fn recent_feed(
        &self,
        trip: TripState,
        after: u64,
    ) -> Result<Vec<FeedChange>, FeedError> {
        let id = trip.id.clone();
        let select = move |shard: &Shard| {
            Ok(shard.changes.feed.select_trip(&id, Timestamp::default(), MAX_TRIP_PAGES))
        };
        self.read_pages(select, move |pages, snapshots| {
            let mut changes = Vec::new();
            let visited = pages.visit(snapshots, &trip, |one| {
                let is_wanted = one.change.version > after;
                changes.extend(is_wanted.then_some(one));
                is_wanted
            });
            match visited {
                // The search ends at lost changes, as it does at the start of the feed.
                Ok(()) | Err(FeedError::Lost { .. }) => {}
                Err(error) => return Err(error),
            }
            changes.reverse();
            Ok(changes)
        })
        .await
    }

    /// A trip's definition and occupancy at an earlier log time. Its holds have no details.
    pub async fn trip_as_of(
        &self,
        trip: TripId,
        stale: bool,
        at: Timestamp,
    ) -> Result<SeatMap, FeedError> {
        let id = trip.clone();
        let now = self.read(trip.clone(), stale, |map| RewindStart::of(id, map)).await?;
        let select = move |shard: &Shard| {
            if at < shard.changes.feed.complete_after {
                return Err(FeedError::Expired { first_offset: shard.changes.feed.first_offset() });
            }
            Ok((
                shard.changes.feed.select_trip(&trip, at, usize::MAX),
                shard.directory.layouts.clone(),
            ))
        };
        self.read_pages(select, move |(pages, layouts), snapshots| {
            pages.rewind(snapshots, &|digest| layouts.get(digest), now, at)
        })
        .await
    }

    /// Applies a command on the leader. Returns the group's new state, or the last one if deleted.
    pub async fn update_group(&self, command: GroupCommand) -> Result<Option<Group>, GroupError> {
        command.check()?;
        let applied = tokio::time::timeout(
            GROUP_TIMEOUT,
            self.request(|reply| ShardMessage::Group(command, reply)),
        );
        applied.await.ok().flatten().unwrap_or(Err(GroupError::Failed(Failure::Unknown)))
    }

    /// Runs `select` on the actor and `read` on a blocking thread.
    async fn read_pages<S: Send + 'static, T: Send + 'static>(
        &self,
        select: impl FnOnce(&Shard) -> Result<S, FeedError> + Send + 'static,
        read: impl FnOnce(S, &ShardSnapshots) -> Result<T, FeedError> + Send + 'static,
    ) -> Result<T, FeedError> {
        let _queued = self.read_limiter.enter().ok_or(ReadFailure::Overloaded)?;
        let _running = self.signals.feed_readers.acquire().await;
        let selected = self.inspect(|shard| {
            shard.check_version()?;
            Ok::<_, FeedError>((select(shard)?, shard.directory.snapshots().clone()))
        });
        let (selected, snapshots) = selected.await??;
        runtime::blocking(move || read(selected, &snapshots))
            .await
            .map_err(|_| ReadFailure::Stopped)?
    }
}

impl Shard {
    /// Wakes the readers that wait for new changes.
    pub(super) fn publish_feed_end(&self) {
        let now = self.changes.feed.end_offset();
        self.signals.feed_end.send_if_modified(|end| std::mem::replace(end, now) != now);
    }

    pub(super) fn propose_group_command(&mut self, command: GroupCommand, reply: GroupReply) {
        let leadership = self.leadership();
        // Only an offset from before the first skipped command means the same on every replica.
        let skips = self.directory.damaged.skips();
        let has_unknown_offset = skips.is_some_and(|it| command.offset > it.common_feed_end);
        let pushed = if !leadership.leads {
            Err(Failure::NotLeader { leader: leadership.leader })
        } else if has_unknown_offset {
            Err(Failure::NotLeader { leader: None })
        } else {
            self.proposer.sequencer.push_group_command(self.clock.monotonic_ms(), command)
        };
        self.changes.group_replies.retain(|_, reply| !reply.is_closed());
        match pushed {
            Ok(token) => drop(self.changes.group_replies.insert(token, reply)),
            Err(failure) => drop(reply.send(Err(GroupError::Failed(failure)))),
        }
    }
}
