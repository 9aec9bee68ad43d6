//! The trip in the running cluster: reads it and its changes, plans against them, and sends steps.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use actors::seat_map::codec::{Layouts, encode_command};
use actors::seat_map::restore::{Choices, Ledger, PlanError, RestorePlan, TripChanges, TripImport};
use actors::seat_map::{Command, SeatMap};
use bytes::Bytes;
use client_sdk::ids::{Timestamp, TripId};
use client_sdk::pb::Code;
use client_sdk::{Client, Error, FeedStart, TripView};

use super::Args;
use super::source::{Source, undecodable};
use crate::base::escape;
use crate::base::failure::{Exit, Failure};
use crate::operator::backup::errors::BackupError;
use crate::operator::backup::now_ms;

/// Times that the trip is read while updates or deletions keep overtaking the read.
const ATTEMPTS: usize = 5;

/// How far the log times of two shards may differ.
const SKEW_MS: u64 = 60_000;

pub(super) struct LiveTrip<'a> {
    client: &'a Client,
    id: &'a TripId,
    /// The changes read so far, and the feed offset after them.
    changes: TripChanges,
    offset: u64,
    /// Whether the feed may lack some of the trip's changes.
    may_have_gap: bool,
    /// Whether the last read found the trip damaged. The step that opens it then discards it.
    pub(super) is_damaged: bool,
}

impl<'a> LiveTrip<'a> {
    pub(super) fn new(client: &'a Client, id: &'a TripId) -> Self {
        Self {
            client,
            id,
            changes: TripChanges::default(),
            offset: 0,
            may_have_gap: false,
            is_damaged: false,
        }
    }

    /// Continues with the changes after those that the source has.
    pub(super) fn start_from(&mut self, source: &Source) {
        self.changes = source.archived.clone().unwrap_or_default();
        self.offset = source.feed_offset;
        if source.is_earlier_history {
            self.may_have_gap = true;
        }
    }

    /// A copy of the trip; `None` if it does not exist or is damaged.
    pub(super) async fn read(&mut self) -> Result<Option<SeatMap>, Failure> {
        self.is_damaged = false;
        'attempt: for _ in 0..ATTEMPTS {
            let mut page = match self.client.export_trip(self.id, Bytes::new()).await {
                Err(error) if error.code() == Code::TripNotFound => return Ok(None),
                Err(error) if error.code() == Code::TripDamaged => {
                    self.is_damaged = true;
                    return Ok(None);
                }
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
            let needs_feed = !(self.is_damaged && source.is_last_state);
            let mut lacks_changes = false;
            if needs_feed {
                let read =
                    read_changes(self.client, self.id, self.offset, &mut self.changes).await?;
                self.offset = read.next_offset;
                self.may_have_gap |= read.has_skipped;
                lacks_changes = read.lacks_changes || self.may_have_gap;
            }
            let now = Timestamp::from_unix_ms(now_ms());
            let mut changes = Cow::Borrowed(&self.changes);
            if self.is_damaged {
                changes.to_mut().add_discard(&source.trip, now, lacks_changes);
            }
            let across_gap = || Ledger::across_gap(&source.trip, &changes, present.as_ref());
            let ledger = match Ledger::new(&source.trip, &changes, present.as_ref()) {
                Err(PlanError::Outdated) if !self.may_have_gap => continue,
                Err(PlanError::Outdated | PlanError::ChangesMissing) => across_gap(),
                Ok(_) if self.may_have_gap && changes.has_discard() => across_gap(),
                ledger => ledger,
            };
            let ledger = ledger.map_err(refusal)?;
            let mut choices = Choices::default();
            choices.prefer = args.prefers();
            choices.zone_mapping = args.map_zone.iter().cloned().collect();
            choices.is_earlier_history = source.is_earlier_history;
            choices.is_before_version_6 = source.is_before_version_6;
            self.check_bundles(&ledger, &mut choices).await?;
            let plan = RestorePlan::new(self.id, &ledger, &choices, now).map_err(refusal)?;
            return Ok((present, plan));
        }
        Err(refusal(PlanError::Outdated))
    }

    pub(super) async fn send(&self, step: &Command) -> Result<(), Failure> {
        // The shard may have freed the layout of a deleted trip.
        let step = encode_command(step, Layouts::Inline).into();
        self.client.restore_trip(self.id, step).await.map_err(failure)
    }

    pub(super) async fn is_frozen(&self) -> bool {
        self.client.trip(self.id, TripView::default()).await.is_ok_and(|trip| trip.frozen)
    }

    /// Finds the bundles that were cancelled while this trip lacked their parts, as the changes of
    /// their other trips show. Where those changes are missing, it is uncertain.
    async fn check_bundles(
        &self,
        ledger: &Ledger<'_>,
        choices: &mut Choices,
    ) -> Result<(), Failure> {
        let parts = Vec::from_iter(ledger.revoked_parts());
        let ended_ms = parts.iter().map(|part| part.ended_at.as_unix_ms()).min().unwrap_or(0);
        let since = Timestamp::from_unix_ms(ended_ms.saturating_sub(SKEW_MS));
        let mut others = BTreeSet::from_iter(parts.iter().flat_map(|part| &part.trips));
        others.remove(self.id);
        for trip in others {
            let mut changes = TripChanges::default();
            let offset = self.offset_before(trip, since).await?;
            let read = read_changes(self.client, trip, offset, &mut changes).await?;
            let times = BTreeMap::from_iter(changes.cancelled_bundles());
            for part in parts.iter().filter(|part| part.trips.contains(trip)) {
                if times.get(&part.id) > Some(&part.transferred_at) {
                    choices.cancelled_bundles.insert(part.id);
                } else if read.has_skipped {
                    choices.uncertain_bundles.insert(part.id);
                }
            }
        }
        Ok(())
    }

    /// The offset of the last change before this time. If it is still in the feed of the trip's
    /// shard, so are all later ones.
    async fn offset_before(&self, trip: &TripId, time: Timestamp) -> Result<u64, Failure> {
        let shard = self.client.shard_of(trip);
        let start = FeedStart::Time(time);
        let first =
            self.client.read_feed(shard, start, 1, Duration::ZERO).await.map_err(failure)?;
        let offset = first.changes.first().map_or(first.next_offset, |change| change.offset);
        Ok(offset.saturating_sub(1))
    }
}

/// How far a read of the feed has come.
struct FeedRead {
    next_offset: u64,
    /// Whether it has passed changes that are no longer retained, or that a recovery has lost.
    has_skipped: bool,
    /// Whether the replica has skipped commands of the trip, because it is damaged.
    lacks_changes: bool,
}

/// Reads up to where the feed ends now, although other trips keep adding to it.
async fn read_changes(
    client: &Client,
    trip: &TripId,
    offset: u64,
    changes: &mut TripChanges,
) -> Result<FeedRead, Failure> {
    let mut read = FeedRead { next_offset: offset, has_skipped: false, lacks_changes: false };
    let mut end = None;
    while end.is_none_or(|end| read.next_offset < end) {
        match client.export_trip_changes(trip, read.next_offset).await {
            Ok(page) => {
                changes.add(&page.changes).map_err(undecodable)?;
                read.next_offset = page.next_offset;
                read.lacks_changes |= page.lacks_changes;
                end = end.or(Some(page.end_offset));
            }
            Err(Error::Refused(refusal))
                if refusal.code == Code::CursorExpired && refusal.available > read.next_offset =>
            {
                read.next_offset = refusal.available;
                read.has_skipped = true;
            }
            Err(error) => return Err(failure(error)),
        }
    }
    Ok(read)
}

fn failure(error: Error) -> Failure {
    match error.is_history_changed() {
        true => error.into(),
        false => BackupError::from(error).into(),
    }
}

fn refusal(error: PlanError) -> Failure {
    let message = escape::inline(&format!("cannot restore the trip: {error}"));
    let failure = Failure::with_exit(Exit::Refused, message);
    match error {
        PlanError::Cancelled => failure.hint("delete it with `seatgrid trip delete`, and repeat"),
        PlanError::CancelledInBackup => failure.hint("use an earlier backup or --to"),
        PlanError::Outdated => failure.hint("check that the backup is of this cluster"),
        PlanError::HalfRestored => failure.hint("use a backup or --to from before the mistake"),
        PlanError::LaterThanUnfinished => failure.hint(
            "repeat it with that backup; if this one precedes the mistake too, --abandon it first",
        ),
        PlanError::MergedZone { zone, origins } => {
            let flags = origins.iter().map(|origin| format!("--map-zone '{zone}={origin}'"));
            failure.hint(escape::inline(&format!("add {}", Vec::from_iter(flags).join(" or "))))
        }
        PlanError::InvalidMapping(_) => {
            failure.hint("--map-zone takes a later zone, and then its zone in the backup")
        }
        PlanError::TooManyMoves(_) => {
            failure.hint("swap the vehicle back with `seatgrid trip swap-vehicle`, and repeat")
        }
        _ => failure,
    }
}
