//! The record of a hold, booking or block.

use std::sync::Arc;

use prost::Message as _;
use proto::ids::{BuyerId, Fence, HoldId, Legs, LogPosition, Timestamp};

use super::arguments::Note;
use super::bundle::{BundleMark, BundleStage};
use super::bundle_links::BundleIntent;
use super::exchange::{Exchange, PartForm};
use super::hold_state::HoldState;
use super::limits::PIN_CHECK_MS;
use super::options::{KeptOptions, OptionsRef};
use super::reply::{Grant, Places, Reply};
use super::ride::Ride;
use super::ride_note::RideNote;
use super::split::Split;

/// Sentinel for an absent slot or index.
pub(crate) const NONE: u32 = u32::MAX;

/// A hold, booking or block.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    /// Its id, which is also the id of the command that made it.
    pub(crate) id: HoldId,
    /// The buyer.
    pub(crate) buyer: BuyerId,
    /// Its places, retained after expiry so that a late confirm can reacquire them.
    pub(crate) places: Places,
    /// The legs covered.
    pub(crate) legs: Legs,
    /// Its lifecycle state.
    pub(crate) state: HoldState,
    /// Its fencing number: the log position of its latest grant.
    pub(crate) fence: Fence,
    /// When it was granted, from which the hold cap counts.
    pub(crate) granted_at: Timestamp,
    /// The time to live it was granted with, in milliseconds.
    pub(crate) ttl_ms: u32,
    /// When it expires, or expired; for a booking, when the hold would have.
    pub(crate) deadline: Timestamp,
    /// Fingerprint of the command that created it.
    pub(crate) fingerprint: u64,
    /// The trip version of its grant; 0 before cluster version 3.
    pub(crate) version: u64,
    /// The revision of the trip that its places and legs refer to. For a live record it is the
    /// current one, unless the record is unseated.
    pub(crate) revision: u32,
    pub(crate) extra: Option<Box<Extra>>,
}

/// The fields that a plain hold does not need.
#[derive(Clone, Debug, Default)]
pub(crate) struct Extra {
    /// The original grant, saved before a swap, partial cancel or reacquisition.
    pub(crate) first: Option<Box<Grant>>,
    /// Why it is blocked.
    pub(crate) note: Note,
    /// The optional fields of the hold.
    pub(crate) options: Option<Box<KeptOptions>>,
    /// Outage time added to its deadline and cap.
    pub(crate) outage_ms: u32,
    /// Its later changes and their commands' outcomes; see `encoding/history.rs`.
    pub(crate) history: Vec<u8>,
}

// The allocator's next size classes are a quarter larger.
const _: () = assert!(size_of::<Record>() <= 128 && size_of::<Extra>() <= 64);

impl Record {
    /// Roughly the bytes that it owns on the heap. Short texts count although they are inline.
    pub(crate) fn heap_bytes(&self) -> usize {
        let Some(extra) = &self.extra else { return 0 };
        let options = |options: &KeptOptions| {
            let ride = options
                .ride
                .as_ref()
                .map_or(0, |note| size_of::<RideNote>() + 4 * note.encoded_len());
            let exchange = options
                .exchange
                .as_ref()
                .map_or(0, |exchange| size_of::<Exchange>() + 4 * exchange.encoded_len());
            size_of::<KeptOptions>() + options.reference.len() + ride + exchange
        };
        size_of::<Extra>()
            + extra.history.capacity()
            + extra.first.as_ref().map_or(0, |_| size_of::<Grant>())
            + extra.options.as_deref().map_or(0, options)
    }

    /// The state at `at`. An overdue hold counts as expired even before it is swept.
    #[inline]
    pub(crate) fn state_at(&self, at: Timestamp) -> HoldState {
        if self.is_due(at) { HoldState::Expired } else { self.state }
    }

    /// Whether the hold has reached its deadline but has not been swept.
    #[inline]
    pub(crate) fn is_due(&self, at: Timestamp) -> bool {
        self.state.can_expire() && self.deadline <= at && !self.is_pinned()
    }

    /// Whether a sweep at `at` would expire or postpone it.
    pub(crate) fn is_unswept(&self, at: Timestamp) -> bool {
        self.is_due(at) || self.deadline_at(at) != self.deadline
    }

    /// The deadline after a sweep at `at`, which postpones a pinned part. The deadline saturates.
    pub(crate) fn deadline_at(&self, at: Timestamp) -> Timestamp {
        match self.deadline <= at && self.is_pinned() {
            true => at.plus_ms(PIN_CHECK_MS),
            false => self.deadline,
        }
    }

    /// Whether it is a part of a bundle that is being confirmed, or a segment of one. At its deadline
    /// it does not expire, but asks for recovery.
    #[inline]
    pub(crate) fn is_pinned(&self) -> bool {
        let is_pinned_part = || self.bundle().is_some_and(|mark| mark.stage() != BundleStage::Open);
        self.state == HoldState::Paying && (is_pinned_part() || self.pinned_by().is_some())
    }

    #[inline]
    pub(crate) fn exchange(&self) -> Option<&Exchange> {
        self.stored_options()?.exchange.as_deref()
    }

    /// The part of an exchange whose confirm is about to end it.
    #[inline]
    pub(crate) fn pinned_by(&self) -> Option<HoldId> {
        HoldId::from_slice(&self.exchange()?.pinned_by).ok()
    }

    #[inline]
    pub(crate) fn form(&self) -> PartForm {
        self.exchange().map_or(PartForm::Plain, Exchange::form)
    }

    /// Whether it belongs to a part of an exchange that is not a plain hold. Updates and restores
    /// cannot move such a record.
    #[inline]
    pub(crate) fn is_detached(&self) -> bool {
        self.form() != PartForm::Plain
    }

    /// Whether it is the record of such a part itself, which occupies nothing and has no changes.
    #[inline]
    pub(crate) fn is_placeholder(&self) -> bool {
        self.is_detached() && !self.is_continuation()
    }

    /// Whether its places count for its buyer and its fare class. A part that shares places claims
    /// its share of the limits at the hold, so that its confirm cannot exceed them.
    #[inline]
    pub(crate) fn counts_for_limits(&self) -> bool {
        !self.is_unseated() || self.form() == PartForm::Sharing
    }

    /// A value in which no field remains set is removed.
    pub(crate) fn edit_exchange(&mut self, edit: impl FnOnce(&mut Exchange)) {
        let mut exchange = self.exchange().cloned().unwrap_or_default();
        edit(&mut exchange);
        let is_empty = exchange == Exchange::default();
        self.options_mut().exchange = if is_empty { None } else { Some(Arc::new(exchange)) };
    }

    #[inline]
    pub(crate) fn bundle(&self) -> Option<&BundleMark> {
        self.stored_options()?.bundle.as_deref()
    }

    /// The unfinished commands of its bundle.
    #[inline]
    pub(crate) fn intents(&self) -> &[BundleIntent] {
        self.bundle().map_or(&[], |mark| &mark.intents)
    }

    #[inline]
    pub(crate) fn bundle_mut(&mut self) -> Option<&mut BundleMark> {
        self.bundle()?;
        self.options_mut().bundle.as_mut().map(Arc::make_mut)
    }

    /// This can change [`Record::timer`].
    #[inline]
    pub(crate) fn remove_intents(&mut self, is_done: impl Fn(&BundleIntent) -> bool) {
        let Some(mark) = self.bundle_mut() else { return };
        mark.intents.retain(|intent| !is_done(intent));
        if mark.intents.is_empty() {
            mark.check_at_ms = 0;
        }
    }

    /// When a sweep must next visit it: at its deadline, or to report its intents.
    #[inline]
    pub(crate) fn timer(&self) -> Option<Timestamp> {
        let unfinished = self.bundle().filter(|mark| !mark.intents.is_empty());
        let check_at = unfinished.map(|mark| Timestamp::from_unix_ms(mark.check_at_ms));
        self.state.can_expire().then_some(self.deadline).into_iter().chain(check_at).min()
    }

    #[inline]
    pub(crate) fn split(&self) -> Option<&Split> {
        self.stored_options()?.split.as_deref()
    }

    /// Whether it is a later segment of a split booking, whose party the first one already counts.
    #[inline]
    pub(crate) fn is_continuation(&self) -> bool {
        self.split().is_some_and(|split| split.index > 0)
    }

    /// See [`RideNote::is_unseated`].
    #[inline]
    pub(crate) fn is_unseated(&self) -> bool {
        self.ride_note().is_some_and(|note| note.is_unseated)
    }

    #[inline]
    pub(crate) fn ride_note(&self) -> Option<&RideNote> {
        self.stored_options()?.ride.as_deref()
    }

    /// Whether an update has left its booking with other places or another ride than were sold.
    #[inline]
    pub(crate) fn differs_from_sale(&self) -> bool {
        self.ride_note().is_some_and(|note| note.sold.is_some() || note.booked_to.is_some())
    }

    /// What was sold, if the places of its booking differ from that.
    #[inline]
    pub(crate) fn sold_ride(&self) -> Option<&Ride> {
        self.ride_note()?.sold.as_ref()
    }

    /// The id of its booking, which is that of the first segment.
    pub(crate) fn booking(&self) -> HoldId {
        self.split().map_or(self.id, Split::booking)
    }

    /// A note in which no field remains set is removed.
    pub(crate) fn edit_ride_note(&mut self, edit: impl FnOnce(&mut RideNote)) {
        let mut note = self.ride_note().cloned().unwrap_or_default();
        edit(&mut note);
        let note = if note == RideNote::default() { None } else { Some(note) };
        // Most records have no options, and must not allocate them here.
        if note.as_ref() != self.ride_note() {
            self.options_mut().ride = note.map(Arc::new);
        }
    }

    /// The current grant.
    #[inline]
    pub(crate) fn grant(&self) -> Grant {
        Grant {
            hold: self.id,
            fence: self.fence,
            expires_at: self.deadline,
            legs: self.legs,
            places: self.places.clone(),
        }
    }

    /// The original grant.
    pub(crate) fn first_grant(&self) -> Grant {
        match self.extra.as_ref().and_then(|extra| extra.first.as_deref()) {
            Some(first) => first.clone(),
            None => {
                let expires_at = self.granted_at.plus_ms(u64::from(self.ttl_ms));
                Grant { expires_at, ..self.grant() }
            }
        }
    }

    /// Log position of the original grant.
    pub(crate) fn decided_at(&self) -> LogPosition {
        let first = self.extra.as_ref().and_then(|extra| extra.first.as_deref());
        LogPosition::from_packed(first.map_or(self.fence, |first| first.fence).get())
    }

    /// Saves the original grant for retries. Call before changing the places or fence.
    pub(crate) fn keep_first_grant(&mut self) {
        let first = self.first_grant();
        self.extra_mut().first = Some(Box::new(first));
    }

    /// The reply to the command that created the record.
    pub(crate) fn first_reply(&self) -> Reply {
        let grant = self.first_grant();
        if self.state.is_block() {
            return Reply::Blocked { block: self.id, count: grant.places.count() };
        }
        Reply::Held(grant)
    }

    #[inline]
    pub(crate) fn extra_mut(&mut self) -> &mut Extra {
        self.extra.get_or_insert_default()
    }

    #[inline]
    pub(crate) fn history(&self) -> &[u8] {
        self.extra.as_ref().map_or(&[], |extra| &extra.history)
    }

    pub(crate) fn outage_ms(&self) -> u32 {
        self.extra.as_ref().map_or(0, |extra| extra.outage_ms)
    }

    /// Drops the fields that a record no longer needs once it cannot become live again.
    pub(crate) fn clear_history(&mut self) {
        self.version = 0;
        if let Some(extra) = &mut self.extra {
            extra.outage_ms = 0;
            extra.history = Vec::new();
        }
    }

    #[inline]
    fn stored_options(&self) -> Option<&KeptOptions> {
        self.extra.as_ref()?.options.as_deref()
    }

    pub(crate) fn options_mut(&mut self) -> &mut KeptOptions {
        self.extra_mut().options.get_or_insert_default()
    }

    /// The optional fields, if any is set.
    #[inline]
    pub(crate) fn options(&self) -> Option<OptionsRef<'_>> {
        self.stored_options().map(KeptOptions::convert).filter(|it: &OptionsRef<'_>| !it.is_empty())
    }

    /// The optional fields for a change record. Of a bundle they name only the lead trip, and of
    /// an exchange they leave out what its confirm needs.
    #[inline]
    pub(crate) fn reported_options(&self) -> Option<OptionsRef<'_>> {
        let mut options = self.options()?;
        if let Some(mark) = &mut options.bundle {
            let mut reported =
                BundleMark { lead_trip: mark.lead_trip.clone(), ..Default::default() };
            // Its old side stays cancelled, so a restore must be able to rebuild it from the feed.
            if self.exchange().is_some_and(Exchange::is_new_booking) {
                reported.request_hash = mark.request_hash;
                reported.links.clone_from(&mark.links);
            }
            *mark = reported.into();
        }
        if let Some(exchange) = options.exchange.take() {
            let reported =
                Exchange { ends: Vec::new(), pinned_by: Vec::new(), ..Exchange::clone(&exchange) };
            options.exchange = (reported != Exchange::default()).then(|| reported.into());
        }
        (!options.is_empty()).then_some(options)
    }

    /// The caller's order number; empty for none.
    #[inline]
    pub(crate) fn reference(&self) -> &str {
        self.stored_options().map_or("", |options| &options.reference)
    }

    /// The fare class; empty for none.
    #[inline]
    pub(crate) fn fare_class(&self) -> &str {
        self.stored_options().map_or("", |options| &options.fare_class)
    }

    /// The sales channel; empty for general sale.
    pub(crate) fn channel(&self) -> &str {
        self.stored_options().map_or("", |options| &options.channel)
    }

    /// Why it is blocked; empty for anything but a block.
    pub(crate) fn note(&self) -> &str {
        self.extra.as_ref().map_or("", |extra| extra.note.as_str())
    }
}
