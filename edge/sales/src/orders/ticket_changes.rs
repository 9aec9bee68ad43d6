//! Records what has happened to tickets since their codes were issued, for offline gates.
//!
//! Every change of an order passes through [`record`], so no way to void a ticket can miss it.

use std::collections::{BTreeMap, BTreeSet};

use base::error::Result;
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Step, Transaction, Write, Writes, fields, sql};
use base::time::Time;
use serde::{Deserialize, Serialize};

use super::Order;
use super::bookings::Booking;
use super::period::Period;
use super::tickets::Ticket;

pub(crate) const EXPIRED: &str = "DELETE FROM ticket_changes WHERE keep_until < $1";
/// For the codes of a trip without times. It is in the year 9999.
const NEVER: Time = Time(253_400_000_000_000);
/// The codes of an earlier release are taken to expire this long after the trip's last departure.
const EARLIER_CODES_S: u32 = 30 * 86_400;

/// Of one booking. Tickets are named by their number, and a group's code has the number 1.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Changes {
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
pub(super) fn record(writes: &mut Writes, stored: &Order, order: &Order, grace_s: u32) {
    for old in &stored.bookings {
        let has_codes = stored.tickets_of(old.id).next().is_some();
        if has_codes && let Ok(new) = order.booking(old.id) {
            let before = Period::of(&old.ride, grace_s);
            let after = Period::of(&new.ride, grace_s);
            let changes = Changes::of(order, new, after);
            if changes != Changes::of(stored, old, before) {
                let expiry = |period: Period| period.expires_at.unwrap_or(NEVER);
                let keep_until = expiry(before).max(expiry(after));
                let row = fields!(
                    booking_id = old.id,
                    tenant_id = old.tenant_id,
                    changes = changes,
                    keep_until = keep_until
                );
                writes.add(&UPSERT, row);
            }
        }
    }
}

/// Lists the tickets that an earlier release has voided.
pub(crate) async fn list_existing(tx: &mut Transaction) -> Result<()> {
    let insert = r#"INSERT INTO ticket_changes (booking_id, tenant_id, changes, keep_until)
        SELECT id, tenant_id, changes, keep_until FROM (
            SELECT b.id, b.tenant_id,
                CASE WHEN s.listed_until < $3 THEN s.listed_until + $2 ELSE $3 END AS keep_until,
                CASE WHEN b.status = 'confirmed' THEN (
                        SELECT '{"void":['
                            || string_agg(SUBSTR(t.id, LENGTH(t.booking_id) + 2), ',') || ']}'
                        FROM tickets t WHERE t.order_id = COALESCE(b.journey_id, b.id)
                            AND t.booking_id = b.id AND t.state = 'void')
                    WHEN b.payment_id IS NOT NULL OR b.journey_id IS NOT NULL THEN '{"ended":true}'
                END AS changes
            FROM (SELECT id, listed_until FROM shows WHERE listed_until > $1
                UNION ALL SELECT id, listed_until FROM shows WHERE listed_until IS NULL) AS s
            JOIN bookings b ON b.show_id = s.id
            WHERE b.status IN ('confirmed', 'cancelled', 'expired')
        ) AS found WHERE changes IS NOT NULL ON CONFLICT DO NOTHING"#;
    let since = Time::now().minus_s(EARLIER_CODES_S);
    let kept_ms = i64::from(EARLIER_CODES_S) * 1000;
    sql!(insert, since, kept_ms, NEVER).execute(&mut **tx).await.map(drop)
}
