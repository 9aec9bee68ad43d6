//! The trip in the running cluster: reads it and its changes, plans against them, and sends steps.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use actors::seat_map::codec::{DecodeError, Layouts, encode_command};
use actors::seat_map::restore::{Choices, Ledger, PlanError, RestorePlan, TripChanges, TripImport};
use actors::seat_map::{Command, SeatMap};
use bytes::Bytes;
use client_sdk::ids::{HoldId, Timestamp, TripId};
use client_sdk::pb::Code;
use client_sdk::{Client, Error, FeedStart, TripView};

use super::Args;
use super::source::Source;
use crate::base::failure::{Exit, Failure};
use crate::operator::backup::errors::BackupError;
use crate::operator::backup::{now_ms, time_text};

/// Times that the trip is read while updates or deletions keep overtaking the read.
const ATTEMPTS: usize = 5;

/// How far the log times of two shards may differ.
const SKEW_MS: u64 = 60_000;

pub(super) struct LiveTrip<'a> {
    client: &'a Client,
    id: &'a TripId,
    /// The changes read so far, and the feed offset after them.
    changes: TripChanges,
    offset: Option<u64>,
}

impl<'a> LiveTrip<'a> {
    pub(super) fn new(client: &'a Client, id: &'a TripId) -> Self {
        Self { client, id, changes: TripChanges::default(), offset: None }
    }

    /// A copy of the trip; `None` if it does not exist.
    pub(super) async fn read(&self) -> Result<Option<SeatMap>, Failure> {
        'attempt: for _ in 0..ATTEMPTS {
            let mut page = match self.client.export_trip(self.id, Bytes::new()).await {
                Err(error) if error.code() == Code::TripNotFound => return Ok(None),
                page => page.map_err(failure)?,
            };
            let mut import = TripImport::new(&page.page).map_err(undecodable)?;
            while !page.next_page_token.is_empty() {
                let next = self.client.export_trip(self.id, page.next_page_token).await;
                page = next.map_err(failure)?;
                if !import.add(&page.page).map_err(undecodable)? {
                    continue 'attempt;
                }
            }
            return Ok(Some(import.finish()));
        }
        Err(Failure::with_exit(Exit::Refused, "updates keep changing the trip while it is read"))
    }

    /// The trip as it is now, and the plan for it.
    pub(super) async fn plan(
        &mut self,
        source: &Source,
        args: &Args,
    ) -> Result<(Option<SeatMap>, RestorePlan), Failure> {
        for _ in 0..ATTEMPTS {
            let present = self.read().await?;
            self.read_changes(source).await?;
            let ledger = match Ledger::new(&source.trip, &self.changes, present.as_ref()) {
                Err(PlanError::Outdated) => continue,
                ledger => ledger.map_err(refusal)?,
            };
            let mut choices = Choices::default();
            choices.prefer = args.prefers();
            choices.cancelled_bundles = self.cancelled_bundles(&ledger).await?;
            let now = Timestamp::from_unix_ms(now_ms());
            let plan = RestorePlan::new(self.id, &ledger, &choices, now).map_err(refusal)?;
            return Ok((present, plan));
        }
        Err(refusal(PlanError::Outdated))
    }

    /// The trip's shard has every layout that the trip ever had.
    pub(super) async fn send(&self, step: &Command) -> Result<(), Failure> {
        let step = encode_command(step, Layouts::ByDigest).into();
        self.client.restore_trip(self.id, step).await.map_err(failure)
    }

    pub(super) async fn is_frozen(&self) -> bool {
        self.client.trip(self.id, TripView::default()).await.is_ok_and(|trip| trip.frozen)
    }

    async fn read_changes(&mut self, source: &Source) -> Result<(), Failure> {
        let offset = self.offset.unwrap_or(source.feed_offset);
        let read = read_changes(self.client, self.id, offset, &mut self.changes).await;
        let is_expired = |failure: &Failure| failure.has_code(Code::CursorExpired);
        self.offset = Some(read.map_err(|it| if is_expired(&it) { expired(source) } else { it })?);
        Ok(())
    }

    /// The bundles that were cancelled while this trip lacked their parts, as the changes of their
    /// other trips show.
    async fn cancelled_bundles(&self, ledger: &Ledger<'_>) -> Result<BTreeSet<HoldId>, Failure> {
        let parts = Vec::from_iter(ledger.revoked_parts());
        let ended_ms = parts.iter().map(|part| part.ended_at.as_unix_ms()).min().unwrap_or(0);
        let since = Timestamp::from_unix_ms(ended_ms.saturating_sub(SKEW_MS));
        let mut others = BTreeSet::from_iter(parts.iter().flat_map(|part| &part.trips));
        others.remove(self.id);
        let mut cancelled = BTreeSet::new();
        for trip in others {
            let changes = self.changes_since(trip, since).await?;
            let times = BTreeMap::from_iter(changes.cancelled_bundles());
            let found = parts.iter().filter(|part| {
                part.trips.contains(trip) && times.get(&part.id) > Some(&part.transferred_at)
            });
            cancelled.extend(found.map(|part| part.id));
        }
        Ok(cancelled)
    }

    async fn changes_since(&self, trip: &TripId, since: Timestamp) -> Result<TripChanges, Failure> {
        let shard = self.client.shard_of(trip);
        let start = FeedStart::Time(since);
        let first =
            self.client.read_feed(shard, start, 1, Duration::ZERO).await.map_err(failure)?;
        let offset = first.changes.first().map_or(first.next_offset, |change| change.offset);
        let mut changes = TripChanges::default();
        read_changes(self.client, trip, offset, &mut changes).await?;
        Ok(changes)
    }
}

/// Reads up to where the feed ends now, although other trips keep adding to it. Returns the next
/// offset.
async fn read_changes(
    client: &Client,
    trip: &TripId,
    mut offset: u64,
    changes: &mut TripChanges,
) -> Result<u64, Failure> {
    let mut end = None;
    while end.is_none_or(|end| offset < end) {
        let page = client.export_trip_changes(trip, offset).await.map_err(failure)?;
        changes.add(&page.changes).map_err(undecodable)?;
        offset = page.next_offset;
        end = end.or(Some(page.end_offset));
    }
    Ok(offset)
}

fn failure(error: Error) -> Failure {
    match error.is_history_changed() {
        true => error.into(),
        false => BackupError::from(error).into(),
    }
}

fn undecodable(error: DecodeError) -> Failure {
    Failure::new(format!("cannot read the cluster's copy of the trip: {error}"))
        .hint("use the `seatgrid` of the release that the nodes run")
}

fn expired(source: &Source) -> Failure {
    let time = time_text(source.time_ms);
    let message = format!(
        "the change feed no longer reaches back to {time}, so later cancellations are unknown"
    );
    let hint = "use a later backup, or the log archive with --to shortly before the mistake";
    Failure::with_exit(Exit::Refused, message).hint(hint)
}

fn refusal(error: PlanError) -> Failure {
    let failure = Failure::with_exit(Exit::Refused, format!("cannot restore the trip: {error}"));
    match error {
        PlanError::Cancelled => failure.hint("delete it with `seatgrid trip delete`, and repeat"),
        PlanError::CancelledInBackup => failure.hint("use an earlier backup or --to"),
        PlanError::ChangesMissing | PlanError::Outdated => {
            failure.hint("check that the backup is of this cluster")
        }
        PlanError::TooManyMoves(_) => {
            failure.hint("swap the vehicle back with `seatgrid trip swap-vehicle`, and repeat")
        }
        _ => failure,
    }
}
