//! Tagged fields of a trip's state. They are empty, and omitted, before cluster version 3.

use std::collections::BTreeMap;

use proto::ids::{LogPosition, Timestamp};

use crate::seat_map::encoding::error::DecodeError;
use crate::seat_map::encoding::manage::StoredJoin;
use crate::seat_map::encoding::open::{Resolver, get_replaced, put_replaced};
use crate::seat_map::encoding::wire::{Reader, from_bytes, invalid, to_bytes};
use crate::seat_map::model::limits::{MAX_CHANNELS, MAX_REVISIONS};
use crate::seat_map::model::{
    Channel, FareClass, HoldBest, LayoutDigest, RestoreStatus, Span, TripDetails, TripPolicy,
    WaitlistEntry, ZoneRef,
};
use crate::seat_map::prepare::bounds::check_channel;
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::classes;
use crate::seat_map::state::pauses::MAX_PAUSES;
use crate::seat_map::state::revisions::Revision;

#[derive(PartialEq, prost::Message)]
pub(super) struct StateExt {
    #[prost(uint64, tag = "1")]
    outage_ms: u64,
    #[prost(uint64, tag = "2")]
    spilled: u64,
    #[prost(uint64, tag = "3")]
    spilled_until_ms: u64,
    #[prost(message, optional, tag = "4")]
    policy: Option<TripPolicy>,
    #[prost(bool, tag = "5")]
    cancelled: bool,
    #[prost(message, repeated, tag = "6")]
    channels: Vec<Channel>,
    #[prost(message, repeated, tag = "7")]
    revisions: Vec<StoredRevision>,
    #[prost(fixed64, optional, tag = "8")]
    first_definition: Option<u64>,
    #[prost(message, repeated, tag = "9")]
    waitlist: Vec<StoredEntry>,
    #[prost(uint64, optional, tag = "10")]
    waitlist_wake_at_ms: Option<u64>,
    #[prost(message, optional, tag = "11")]
    details: Option<TripDetails>,
    #[prost(uint64, optional, tag = "12")]
    spill_scope: Option<u64>,
    #[prost(message, repeated, tag = "13")]
    classes: Vec<FareClass>,
    #[prost(bool, tag = "14")]
    has_splits: bool,
    #[prost(message, optional, boxed, tag = "15")]
    restore: Option<Box<RestoreStatus>>,
    #[prost(bool, tag = "20")]
    is_waitlist_paused: bool,
    #[prost(bool, tag = "21")]
    is_seating_due: bool,
    #[prost(uint32, optional, tag = "22")]
    stranded_after: Option<u32>,
    /// The end of each owner's pause, in Unix milliseconds.
    #[prost(btree_map = "fixed64, uint64", tag = "23")]
    pauses: BTreeMap<u64, u64>,
}

#[derive(PartialEq, prost::Message)]
struct StoredRevision {
    #[prost(bytes = "vec", tag = "1")]
    definition: Vec<u8>,
    #[prost(uint64, tag = "2")]
    until_position: u64,
    #[prost(uint64, tag = "3")]
    until_version: u64,
}

#[derive(PartialEq, prost::Message)]
struct StoredEntry {
    #[prost(message, required, tag = "1")]
    join: StoredJoin,
    #[prost(uint64, tag = "2")]
    joined_at_ms: u64,
    #[prost(uint64, tag = "3")]
    position: u64,
    #[prost(fixed64, tag = "4")]
    fingerprint: u64,
}

impl StoredEntry {
    fn of(WaitlistEntry { join, joined_at, position, fingerprint }: &WaitlistEntry) -> Self {
        Self {
            join: StoredJoin::of(join),
            joined_at_ms: joined_at.as_unix_ms(),
            position: position.packed(),
            fingerprint: *fingerprint,
        }
    }

    fn load(self) -> Result<WaitlistEntry, DecodeError> {
        let join = self.join.load()?;
        let HoldBest {
            quantity: 1..,
            legs: Span::Legs(_),
            zone: None | Some(ZoneRef::Number(_)),
            ..
        } = join.request
        else {
            return invalid("waitlist");
        };
        Ok(WaitlistEntry {
            join,
            joined_at: Timestamp::from_unix_ms(self.joined_at_ms),
            position: LogPosition::from_packed(self.position),
            fingerprint: self.fingerprint,
        })
    }
}

impl StateExt {
    pub(super) fn of(map: &SeatMap) -> Option<Self> {
        let revisions = map.revisions.iter().map(|revision| StoredRevision {
            definition: to_bytes(|out| put_replaced(out, &revision.definition)),
            until_position: revision.until_position.packed(),
            until_version: revision.until_version,
        });
        let pauses = map.pauses.iter().flat_map(|pauses| &pauses.0);
        let ext = Self {
            pauses: pauses.map(|(&owner, until)| (owner, until.as_unix_ms())).collect(),
            outage_ms: map.outage_ms,
            spilled: map.registry.spill.count,
            spilled_until_ms: map.registry.spill.until.as_unix_ms(),
            policy: (map.policy != TripPolicy::default()).then_some(map.policy),
            cancelled: map.cancelled,
            channels: map.channel_specs(),
            revisions: revisions.collect(),
            first_definition: map.first_definition,
            waitlist: map.waitlist().iter().map(StoredEntry::of).collect(),
            waitlist_wake_at_ms: map
                .waitlist
                .as_ref()
                .and_then(|list| list.wake_at)
                .map(Timestamp::as_unix_ms),
            details: (!map.trip_details.is_empty()).then(|| TripDetails::clone(&map.trip_details)),
            spill_scope: map.registry.spill.inherited_scope,
            classes: map.class_specs(),
            is_waitlist_paused: map.waitlist.as_ref().is_some_and(|list| list.is_paused),
            is_seating_due: map.displaced.as_ref().is_some_and(|displaced| displaced.is_due),
            stranded_after: map.stranded_after.map(u32::from),
            has_splits: map.has_splits,
            restore: map.restore.clone(),
        };
        (ext != Self::default()).then_some(ext)
    }

    /// The layouts of the earlier definitions.
    pub(super) fn layouts(&self) -> Result<Vec<LayoutDigest>, DecodeError> {
        self.revisions.iter().map(|old| Reader::new(&old.definition).digest()).collect()
    }

    /// Sets the fields of a state that has no records yet.
    pub(super) fn restore(
        self,
        map: &mut SeatMap,
        resolver: Resolver<'_>,
    ) -> Result<(), DecodeError> {
        if self == Self::default()
            || self.policy == Some(TripPolicy::default())
            || self.channels.len() > MAX_CHANNELS
            || self.channels.iter().any(|channel| check_channel(channel).is_err())
            || !classes::are_valid(&self.classes, &map.open)
            || self.revisions.len() > MAX_REVISIONS
            || self.pauses.len() > MAX_PAUSES
            || self.details.as_ref().is_some_and(|details| {
                details.is_empty() || details.check(map.open.stops.len()).is_err()
            })
        {
            return invalid("set of tagged fields");
        }
        map.outage_ms = self.outage_ms;
        map.registry.spill.count = self.spilled;
        map.registry.spill.until = Timestamp::from_unix_ms(self.spilled_until_ms);
        map.policy = self.policy.unwrap_or_default();
        map.trip_details = self.details.unwrap_or_default().into();
        map.registry.spill.inherited_scope = self.spill_scope;
        map.cancelled = self.cancelled;
        map.first_definition = self.first_definition;
        map.has_splits = self.has_splits;
        let stranded_after = self.stranded_after.map(u16::try_from).transpose();
        map.stranded_after = stranded_after.or(invalid("number of stops"))?;
        map.restore = self.restore;
        map.set_channels(self.channels);
        map.set_classes(self.classes);
        for StoredRevision { definition, until_position, until_version } in self.revisions {
            let definition = from_bytes(&definition, |reader| get_replaced(reader, resolver))?;
            map.add_revision(Revision {
                definition,
                until_position: LogPosition::from_packed(until_position),
                until_version,
            });
        }
        map.refresh_route();
        for entry in self.waitlist {
            map.waitlist.get_or_insert_default().push(entry.load()?);
        }
        if let Some(ms) = self.waitlist_wake_at_ms {
            map.waitlist.get_or_insert_default().wake_at = Some(Timestamp::from_unix_ms(ms));
        }
        for (owner, until_ms) in self.pauses {
            map.pauses.get_or_insert_default().0.insert(owner, Timestamp::from_unix_ms(until_ms));
        }
        if self.is_seating_due {
            map.displaced.get_or_insert_default().is_due = true;
        }
        if self.is_waitlist_paused {
            map.waitlist.get_or_insert_default().is_paused = true;
        }
        Ok(())
    }
}
