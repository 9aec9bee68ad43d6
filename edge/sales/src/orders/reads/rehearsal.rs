//! What `seatgrid rush` checks before and after its sale. These reads can scan whole tables.

use base::error::Result;
use base::store::{Store, row, sql};

/// A ticket that is not void.
#[derive(Clone)]
pub struct Ticket {
    pub booking_id: String,
    pub holder_id: String,
    pub seat: String,
    pub price: i64,
}
row!(Ticket: booking_id, holder_id, seat, price);

pub async fn tickets(store: &Store, show: &str) -> Result<Vec<Ticket>> {
    let select = "SELECT booking_id, holder_id, COALESCE(seat, '') AS seat, price FROM tickets
        WHERE show_id = $1 AND state <> 'void'";
    sql!(select, show).slow().all(&store.reader).await
}

/// Each payment's booking, and the amount that the sandbox holds for it.
pub async fn captures(store: &Store, show: &str) -> Result<Vec<(String, i64)>> {
    let select = "SELECT b.id, i.amount - i.refunded_amount FROM bookings b
        JOIN payments p ON p.booking_id = b.id JOIN sandbox_intents i ON i.id = p.transaction_id
        WHERE b.show_id = $1 AND i.status = 'captured'";
    sql!(select, show).slow().all(&store.reader).await
}
