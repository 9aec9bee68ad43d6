//! The order event log as sinks get it.

use base::error::Result;
use base::store::{Store, row, sql};
use base::time::Time;
use serde::Serialize;

#[derive(Serialize)]
pub struct Event {
    pub sequence: i64,
    pub kind: String,
    pub at: Time,
    organisation_id: String,
    order_id: String,
    reference: String,
    booking_id: String,
    buyer_id: String,
    show_id: String,
    pub trip_id: String,
    from_stop: u16,
    to_stop: u16,
    zone: Option<String>,
    quantity: i64,
    amount: i64,
    currency: String,
}
row!(Event: sequence, kind, at, organisation_id, order_id, reference, booking_id, buyer_id, show_id,
    trip_id, from_stop, to_stop, zone, quantity, amount, currency);

/// The numbers of the last purged event and of the latest event.
pub async fn bounds(store: &Store) -> Result<(i64, i64)> {
    let select = "SELECT COALESCE((SELECT MIN(seq) FROM order_events) - 1, last_number),
        last_number FROM counters WHERE name = 'order_event_numbers'";
    sql!(select).one(&store.reader).await
}

pub async fn read(store: &Store, after: i64, last: i64) -> Result<Vec<Event>> {
    // Only the cancellation of tickets reverses a sale.
    let select = "SELECT e.seq AS sequence, 'order.' || e.kind AS kind, e.at,
            e.tenant_id AS organisation_id, e.order_id, o.reference, e.booking_id,
            o.user_id AS buyer_id, e.show_id, s.trip_id, e.from_stop, e.to_stop, e.zone,
            e.quantity, e.amount, e.currency
        FROM order_events e CROSS JOIN orders o CROSS JOIN shows s
        WHERE e.seq > $1 AND e.seq <= $2 AND o.id = e.order_id AND s.id = e.show_id
            AND (e.kind <> 'cancelled' OR e.previous = 'confirmed')
        ORDER BY e.seq";
    sql!(select, after, last).all(&store.reader).await
}
