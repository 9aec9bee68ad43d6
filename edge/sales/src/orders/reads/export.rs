//! The tickets of a [`Selection`], and their money.

use std::collections::BTreeMap;

use base::error::Result;
use base::store::{Sealed, Store, row, sql};
use base::time::Time;
use sqlx::AssertSqlSafe;

use super::Selection;
use crate::ids::TicketId;
use crate::orders::ledger::{Account, Kind};
use crate::orders::ride::Ride;
use crate::payments::records::PaymentMethod;

pub const METHODS: [PaymentMethod; 3] =
    [PaymentMethod::Online, PaymentMethod::Cash, PaymentMethod::Terminal];

pub struct Line {
    pub id: TicketId,
    pub reference: String,
    pub created_at: Time,
    pub buyer: Sealed,
    pub email: Option<Sealed>,
    pub ride: Option<Ride>,
    pub name: Option<Sealed>,
    pub seat: Option<String>,
    pub zone: Option<String>,
    pub passenger: Option<String>,
    /// `None` for a booking without tickets.
    pub state: Option<String>,
    pub checked_in_at: Option<Time>,
    pub price: Option<i64>,
    pub currency: String,
    pub method: String,
    pub event_id: Option<String>,
}
row!(Line: id, reference, created_at, buyer, email, ride, name, seat, zone, passenger, state,
    checked_in_at, price, currency, method, event_id);

/// One line per ticket, unsorted. `unticketed` adds the other bookings of orders that have money.
pub async fn lines(
    store: &Store,
    selection: &Selection,
    unticketed: bool,
    limit: usize,
) -> Result<Vec<Line>> {
    // SQLite keeps the order of a CROSS JOIN. Sorting here would read all rows despite the limit.
    // A ride has the labels of all its booking's seats, so only the first ticket brings it.
    let select = format!(
        "SELECT o.reference, b.created_at, u.full_name AS buyer, b.currency, t.seat,
            t.zone, t.passenger, t.state, t.checked_in_at, t.price,
            COALESCE(t.id, b.id || '.1') AS id,
            CASE WHEN t.id IS NULL OR t.id = b.id || '.1' THEN b.ride END AS ride,
            (SELECT name FROM ticket_names WHERE id = t.id) AS name,
            (SELECT event_id FROM shows WHERE id = b.show_id) AS event_id,
            (SELECT method FROM payments WHERE id = b.payment_id) AS method,
            COALESCE((SELECT email FROM order_contacts
                WHERE order_id = o.id AND tenant_id = b.tenant_id), u.email) AS email
        FROM (SELECT * FROM {}) AS b CROSS JOIN orders o CROSS JOIN users u
            LEFT JOIN tickets t ON t.order_id = o.id AND t.booking_id = b.id
        WHERE o.id = COALESCE(b.journey_id, b.id) AND u.id = b.user_id
            AND (t.id IS NOT NULL
                OR {unticketed} AND EXISTS (SELECT 1 FROM ledger_entries WHERE order_id = o.id))
        LIMIT {limit}",
        selection.source()
    );
    selection.bind(sql!(AssertSqlSafe(select))).all(&store.reader).await
}

/// What each ticket has of the money of each of the [`METHODS`]. A booking's other accounts count
/// for its first ticket, so that the rows add up to what the provider and the counter hold.
pub async fn net(store: &Store, selection: &Selection) -> Result<BTreeMap<TicketId, [i64; 3]>> {
    let select = format!(
        "SELECT e.source, e.target, e.amount, p.method
        FROM (SELECT DISTINCT COALESCE(journey_id, id) AS id, currency
            FROM (SELECT * FROM {}) AS b WHERE payment_id IS NOT NULL) AS o
        CROSS JOIN ledger_entries e CROSS JOIN payments p
        WHERE e.order_id = o.id AND p.id = e.payment_id AND p.currency = o.currency",
        selection.source()
    );
    let entries: Vec<Entry> =
        selection.bind(sql!(AssertSqlSafe(select))).all(&store.reader).await?;
    let mut net = BTreeMap::<TicketId, [i64; 3]>::new();
    for Entry { source, target, amount, method } in entries {
        let Some(column) = METHODS.iter().position(|known| *known == method) else { continue };
        for (Account { booking, kind }, amount) in [(source, -amount), (target, amount)] {
            let number = match kind {
                Kind::Provider => continue,
                Kind::Ticket(number) => number,
                _ => 1,
            };
            net.entry(TicketId { booking, number }).or_default()[column] += amount;
        }
    }
    Ok(net)
}

struct Entry {
    source: Account,
    target: Account,
    amount: i64,
    method: PaymentMethod,
}
row!(Entry: source, target, amount, method);
