//! Records what has happened to tickets since their codes were issued, for offline gates.
//!
//! Every change of an order passes through [`record`], so no way to void a ticket can miss it.

use std::collections::{BTreeMap, BTreeSet};

use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Step, Write, Writes, fields};
use base::time::Time;
use serde::{Deserialize, Serialize};

use super::validity::Period;
use crate::orders::Order;
use crate::orders::bookings::Booking;
use crate::orders::tickets::Ticket;

pub(super) const EXPIRED: &str = "DELETE FROM ticket_changes WHERE keep_until < $1";
/// For the codes of a trip without times. It is in the year 9999.
const NEVER: Time = Time(253_400_000_000_000);

/// Of one booking. Tickets are named by their number, and a group's code has the number 1.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Changes {
    /// All of its tickets are void.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub ended: bool,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub void: BTreeSet<u32>,
    /// The lowest version that is accepted, for each code that was replaced.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub versions: BTreeMap<u32, i64>,
    /// The present size of a group that has one code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<u32>,
    /// Replaces the times in the codes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub period: Option<Period>,
    /// Check-ins. They are not stored here, and are added only for a gate that shows its key.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub used: BTreeMap<u32, Time>,
}
stored_as!(Changes, String, to_json, from_json);

impl Changes {
    fn of(order: &Order, booking: &Booking, period: Period) -> Self {
        if order.tickets_of(booking.id).all(Ticket::is_void) {
            return Self { ended: true, ..Self::default() };
        }
        let mut changes = Self { period: Some(period), ..Self::default() };
        let is_group = order.has_group_code(booking.id);
        if is_group {
            changes.group = Some(booking.quantity);
        }
        for ticket in order.tickets_of(booking.id) {
            if ticket.is_void() {
                // A group's code stays valid for the others.
                if !is_group {
                    changes.void.insert(ticket.id.number);
                }
            } else if ticket.code_version > 0 {
                let number = if is_group { 1 } else { ticket.id.number };
                changes.versions.insert(number, ticket.code_version);
            }
        }
        changes
    }
}

/// A ride that moves to an earlier time leaves codes with the later expiry.
static UPSERT: Write = Write::new(
    Step::Plain,
    "ticket_changes",
    "{insert} ON CONFLICT (booking_id) DO UPDATE SET changes = excluded.changes,
        keep_until = CASE WHEN excluded.keep_until > ticket_changes.keep_until
            THEN excluded.keep_until ELSE ticket_changes.keep_until END",
);

/// Adds the writes for the bookings whose codes mean something else in `order` than in `stored`.
pub(crate) fn record(writes: &mut Writes, stored: &Order, order: &Order, grace_s: u32) {
    for old in &stored.bookings {
        let has_codes = stored.tickets_of(old.id).next().is_some();
        if has_codes && let Ok(new) = order.booking(old.id) {
            let before = Period::of(&old.ride, grace_s);
            let after = Period::of(&new.ride, grace_s);
            let changes = Changes::of(order, new, after);
            if changes != Changes::of(stored, old, before) {
                let expiry = |period: Period| period.expires_at.unwrap_or(NEVER);
                let keep_until = expiry(before).max(expiry(after));
                let row = fields!(booking_id = old.id, changes = changes, keep_until = keep_until);
                writes.add(&UPSERT, row);
            }
        }
    }
}
