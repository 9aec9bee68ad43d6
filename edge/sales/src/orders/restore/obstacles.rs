//! Frees the places of a paid booking.

use std::collections::{HashMap, HashSet};

use base::error::Result;
use client_sdk::ids::{HoldId, Legs};
use client_sdk::pb::{self, HoldState, SeatState};
use client_sdk::{Cancel, Release, Swap, TripView, Unblock, new_command_id};
use unicode_normalization::UnicodeNormalization as _;

use super::findings::Findings;
use super::trip::{Trip, refusal};
use crate::orders::bookings::Booking;

pub(super) struct Places {
    /// Empty for general admission.
    pub(super) seats: Vec<String>,
    pub(super) zone: String,
    pub(super) quantity: u32,
    pub(super) legs: Legs,
}

impl Places {
    pub(super) fn of_booking(booking: &Booking, legs: Legs) -> Self {
        Self {
            seats: booking.seats.clone(),
            zone: booking.zone.clone().unwrap_or_default(),
            quantity: booking.quantity,
            legs,
        }
    }

    pub(super) fn of_hold(hold: &pb::GetHoldResponse) -> Result<Self> {
        let legs = hold.legs.unwrap_or_default();
        Ok(Self {
            seats: hold.seats.clone(),
            zone: hold.zone.clone(),
            quantity: hold.quantity.max(hold.seats.len() as u32),
            legs: Legs::new(legs.from as u16, legs.to as u16)?,
        })
    }

    /// One entry, unless the hold is split.
    pub(super) fn of_segments(hold: &pb::GetHoldResponse) -> Result<Vec<Self>> {
        let later = hold.segments.iter().skip(1).map(|segment| {
            let seats = segment.seats.clone();
            let legs = segment.legs;
            Self::of_hold(&pb::GetHoldResponse { seats, legs, ..Default::default() })
        });
        std::iter::once(Self::of_hold(hold)).chain(later).collect()
    }
}

pub(super) struct Obstacles<'a> {
    trip: Trip<'a>,
    /// By the id of their holds.
    paid: HashMap<HoldId, &'a Booking>,
    /// The seats of all paid bookings, in Unicode NFC.
    wanted: HashSet<String>,
}

impl<'a> Obstacles<'a> {
    pub(super) fn new(trip: Trip<'a>, paid: &[&'a Booking]) -> Self {
        let later = paid.iter().flat_map(|it| &it.seat_changes).flat_map(|change| &change.seats);
        let seats = paid.iter().flat_map(|it| &it.seats).chain(later);
        let wanted = seats.map(|seat| nfc(seat)).collect();
        Self { trip, paid: paid.iter().map(|&it| (it.hold(), it)).collect(), wanted }
    }

    /// Removes unpaid holds and blocks. A booking with a fence below `sold_at` had given up the
    /// seat by the time the shop sold it, and is removed too.
    pub(super) async fn clear(
        &self,
        places: &Places,
        sold_at: u64,
        findings: &mut Findings,
    ) -> Result<()> {
        if places.seats.is_empty() {
            return self.clear_zone(places, findings).await;
        }
        for seat in &places.seats {
            let Some(owners) = self.owners(seat, places.legs).await? else { return Ok(()) };
            for (id, state, fence) in owners {
                match state {
                    SeatState::Blocked => self.unblock(id, vec![seat.clone()], 0, findings).await?,
                    SeatState::Sold => self.displace(id, seat, fence < sold_at, findings).await?,
                    _ => {
                        self.release(id, findings).await?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Frees seats of unpaid holds on a thawed trip, where each release can cause another offer to
    /// the waitlist.
    pub(super) async fn release_holds(
        &self,
        all: &[Places],
        findings: &mut Findings,
    ) -> Result<()> {
        let mut has_released = true;
        while std::mem::take(&mut has_released) {
            for places in all {
                for seat in &places.seats {
                    for (id, state, _) in self.owners(seat, places.legs).await?.unwrap_or_default()
                    {
                        if !matches!(state, SeatState::Blocked | SeatState::Sold) {
                            has_released |= self.release(id, findings).await?;
                        }
                    }
                }
            }
        }
        Ok(())
    }

    /// Whether the trip has these seats, and no hold or block is on them.
    pub(super) async fn are_free(&self, places: &Places) -> Result<bool> {
        for seat in &places.seats {
            if self.owners(seat, places.legs).await?.is_none_or(|owners| !owners.is_empty()) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The id, state and fence of the holds and blocks on a seat. `None` if the trip lacks it.
    async fn owners(
        &self,
        seat: &str,
        legs: Legs,
    ) -> Result<Option<Vec<(HoldId, SeatState, u64)>>> {
        let trip = self.trip;
        let owners = match trip.call(|it| it.explain_seat(trip.id, seat, Some(legs))).await {
            Err(error) if error.is(pb::Code::UnknownSeat) => return Ok(None),
            explained => explained?.owners,
        };
        let mut found = Vec::new();
        for owner in owners.iter().filter(|owner| !owner.hold_id.is_empty()) {
            found.push((HoldId::from_slice(&owner.hold_id)?, owner.state(), owner.fence));
        }
        Ok(Some(found))
    }

    /// Takes the newest unpaid holds first, then blocks, and no more than is needed.
    async fn clear_zone(&self, places: &Places, findings: &mut Findings) -> Result<()> {
        let trip = self.trip;
        let competes = |zone: &str, legs: Option<pb::Legs>| {
            let legs = legs.unwrap_or_default();
            let own = places.legs;
            zone == places.zone && legs.from < own.to().into() && legs.to > own.from().into()
        };
        let (_, mut holds) = trip.app.cluster.trip_with_holds(trip.id).await?;
        holds.retain(|it| it.state() != HoldState::Confirmed && competes(&it.zone, it.legs));
        holds.sort_by_key(|hold| hold.fence);
        let mut blocks = trip.call(|client| client.list_blocks(trip.id)).await?;
        blocks.retain(|block| competes(&block.zone, block.legs));
        loop {
            let view = TripView { legs: Some(places.legs), ..TripView::default() };
            let zone = trip.read(view).await?.zones.into_iter().find(|it| it.zone == places.zone);
            let free = zone.and_then(|zone| zone.totals).unwrap_or_default().free;
            let missing = places.quantity.saturating_sub(free);
            if missing == 0 {
                return Ok(());
            } else if let Some(hold) = holds.pop() {
                self.release(HoldId::from_slice(&hold.hold_id)?, findings).await?;
            } else if let Some(block) = blocks.pop() {
                let id = HoldId::from_slice(&block.block_id)?;
                self.unblock(id, Vec::new(), missing.min(block.quantity), findings).await?;
            } else {
                return Ok(());
            }
        }
    }

    /// Returns whether a live hold has ended.
    async fn release(&self, id: HoldId, findings: &mut Findings) -> Result<bool> {
        let trip = self.trip;
        // A split booking is released through its first segment.
        let first = trip.hold(id).await?.and_then(|hold| HoldId::from_slice(&hold.split_of).ok());
        let id = first.unwrap_or(id);
        let is_released = !self.paid.contains_key(&id)
            && refusal(trip.call(|it| it.release(Release::new(trip.id, id))).await)?.is_none();
        if is_released {
            findings.repaired(format!("trip {}: hold {id} had paid places; released", trip.id));
        }
        Ok(is_released)
    }

    async fn unblock(
        &self,
        id: HoldId,
        seats: Vec<String>,
        quantity: u32,
        findings: &mut Findings,
    ) -> Result<()> {
        let trip = self.trip;
        let unblock = Unblock { seats, quantity, ..Unblock::all(trip.id, id.into()) };
        if refusal(trip.call(|client| client.unblock(unblock)).await)?.is_none() {
            findings.repaired(format!("trip {}: block {id} had paid places; reduced", trip.id));
        }
        Ok(())
    }

    /// An outdated booking may have been moved rather than cancelled, so it gets another seat if
    /// there is one. A paid booking that is on the wrong seat moves aside until its own is free.
    async fn displace(
        &self,
        id: HoldId,
        seat: &str,
        is_outdated: bool,
        findings: &mut Findings,
    ) -> Result<()> {
        let trip = self.trip;
        let is_misplaced = self.paid.get(&id).is_some_and(|it| !contains(&it.seats, seat));
        let Some(hold) = trip.hold(id).await?.filter(|_| is_misplaced || is_outdated) else {
            return Ok(());
        };
        // The cluster cannot swap a seat of such a booking, and cancelling it would void a ticket.
        if !hold.has_plain_places() {
            return Ok(());
        }
        let view = TripView { legs: Some(Places::of_hold(&hold)?.legs), ..TripView::with_seats() };
        let mut seats = trip.read(view).await?.seats;
        let zone = seats.iter().find(|it| nfc(&it.name) == nfc(seat)).map(|it| it.zone.clone());
        let is_unsuitable = |other: &pb::SeatInfo| {
            self.wanted.contains(&nfc(&other.name)) || Some(&other.zone) != zone.as_ref()
        };
        seats.retain(|it| it.state() == SeatState::Free && (is_misplaced || !is_unsuitable(it)));
        let spare = seats.into_iter().min_by_key(is_unsuitable);
        let (refused, result) = match spare {
            Some(spare) => {
                let swap = Swap::new(trip.id, id, [seat], [spare.name.as_str()]);
                (trip.thawed(|batch| batch.swap(swap)).await?, format!("moved to {}", spare.name))
            }
            None if is_misplaced => return Ok(()),
            None => {
                let cancel =
                    Cancel { id: Some(new_command_id()), ..Cancel::seats(trip.id, id, [seat]) };
                (refusal(trip.call(|it| it.cancel(cancel)).await)?, "seat cancelled".to_owned())
            }
        };
        if refused.is_none() && !self.paid.contains_key(&id) {
            findings.unresolved(format!(
                "trip {}: booking {id} of another client had {seat}, which the shop sold later; \
                {result}; check it with that client",
                trip.id
            ));
        }
        Ok(())
    }
}

/// The `seats` that are not among the `others`.
pub(super) fn without(seats: &[String], others: &[String]) -> Vec<String> {
    let others: HashSet<String> = others.iter().map(|seat| nfc(seat)).collect();
    seats.iter().filter(|seat| !others.contains(&nfc(seat))).cloned().collect()
}

pub(super) fn contains(seats: &[String], seat: &str) -> bool {
    seats.iter().any(|own| own.nfc().eq(seat.nfc()))
}

fn nfc(seat: &str) -> String {
    seat.nfc().collect()
}
