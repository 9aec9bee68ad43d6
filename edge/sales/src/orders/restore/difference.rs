//! Compares a trip's holds with its show's bookings. It is pure.
//!
//! A hold is surplus if its booking has ended, or if the database has another hold for the same
//! reservation. A live booking is lacking unless its hold has exactly its places.
//!
//! For example, Ann changed her reservation from 1A to 2A, and the cluster has lost that change.
//! Her hold of 1A is surplus, and her booking of 2A is lacking.

use std::collections::{HashMap, HashSet};

use base::error::Result;
use client_sdk::ids::HoldId;
use client_sdk::pb::{self, HoldState};

use super::is_database_in_doubt;
use crate::ids::OrderId;
use crate::orders::bookings::{Booking, BookingStatus};

pub(super) struct Difference {
    /// Holds of bookings that have ended, or that have another hold in the database.
    pub(super) surplus: Vec<pb::GetHoldResponse>,
    /// Live bookings that lack their places.
    pub(super) lacking: Vec<Booking>,
}

impl Difference {
    pub(super) fn new(
        bookings: Vec<Booking>,
        holds: Vec<pb::GetHoldResponse>,
        is_live: impl Fn(&Booking) -> bool,
    ) -> Result<Self> {
        let rows: HashMap<HoldId, &Booking> =
            bookings.iter().map(|row| (row.hold(), row)).collect();
        let mut by_buyer = HashMap::<&str, Vec<&Booking>>::new();
        for row in &bookings {
            by_buyer.entry(&row.user_id).or_default().push(row);
        }
        let mut surplus = Vec::new();
        let mut intact = HashSet::new();
        for hold in holds {
            let id = HoldId::from_slice(&hold.hold_id)?;
            let Some(row) = rows.get(&id) else {
                // A hold without a row stays, because it can belong to another client.
                let mut of_buyer = by_buyer.get(&*hold.buyer_id).into_iter().flatten();
                if of_buyer.any(|row| is_other_version(row, id, &hold)) {
                    surplus.push(hold);
                }
                continue;
            };
            if has_ended(row, &hold) {
                surplus.push(hold);
            } else if has_places(row, &hold) {
                intact.insert(id);
            }
        }
        let mut lacking = bookings;
        lacking.retain(|row| is_live(row) && !intact.contains(&row.hold()));
        Ok(Self { surplus, lacking })
    }
}

fn has_places(row: &Booking, hold: &pb::GetHoldResponse) -> bool {
    if !row.owns(hold) || !row.matches(hold) {
        return false;
    }
    // A paid booking must be sold. An unconfirmed bundle may have lost its other parts.
    let may_be_held = row.is_unpaid() && !row.is_bundled();
    may_be_held || hold.state() == HoldState::Confirmed
}

/// Whether the hold is from before or after a change of this reservation that one store has lost.
fn is_other_version(row: &Booking, id: HoldId, hold: &pb::GetHoldResponse) -> bool {
    // A confirmed one was paid, and stays until its payment is refunded.
    if hold.state() == HoldState::Confirmed {
        return false;
    }
    OrderId::of_first_booking(row.id).successive_holds().any(|own| own == id)
}

/// Whether the shop is done with a hold that the cluster has.
fn has_ended(row: &Booking, hold: &pb::GetHoldResponse) -> bool {
    // A transferred hold belongs to its new buyer.
    if !row.owns(hold) {
        return false;
    }
    if row.has_ended() {
        // The database can have the start of an exchange without its completion.
        let is_sold = hold.state() == HoldState::Confirmed;
        let may_be_exchanged = is_database_in_doubt() && row.is_stale_exchange() && is_sold;
        return !may_be_exchanged;
    }
    // The restore counts as an outage, which extends holds that had expired meanwhile.
    let has_expired = row.status == BookingStatus::Reserved && row.expires_at.has_passed();
    has_expired && hold.state() == HoldState::Held
}
