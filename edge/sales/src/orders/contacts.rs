//! The address that staff have corrected for an order. It applies to their organisation's bookings
//! only and not to the account, which they could otherwise take over with a password reset.

use base::error::Result;
use base::store::lists::{List, Lists};
use base::store::{Executor, Sealed, Store, Table, Transaction, row, sql};
use base::validate;

use super::bookings::Booking;

pub(super) const TABLE: Table = Table {
    name: "order_contacts",
    key: "id",
    sealed: &["email"],
    export: Some(
        "SELECT order_id, tenant_id, email FROM order_contacts
        WHERE order_id IN (SELECT id FROM orders WHERE user_id = $1)",
    ),
    erase: &[ERASE],
};
pub(super) const ERASE: &str =
    "DELETE FROM order_contacts WHERE order_id IN (SELECT id FROM orders WHERE user_id = $1)";

fn key(booking: &Booking) -> String {
    format!("{}.{}", booking.order_id(), booking.tenant_id)
}

/// `None` if e-mails about the booking go to its buyer's own address.
pub async fn of(store: &Store, booking: &Booking) -> Result<Option<String>> {
    read(store, &store.reader, booking).await
}

pub async fn read(store: &Store, db: impl Executor, booking: &Booking) -> Result<Option<String>> {
    let select = sql!("SELECT email FROM order_contacts WHERE id = $1", key(booking));
    let found: Option<(String,)> = select.optional(db).await?;
    store.vault.open_optional(found.map(|(email,)| Sealed(email)))
}

struct Contact {
    email: Sealed,
}
row!(Contact: email);

/// The list for [`take`].
pub(crate) fn list() -> List {
    List::of::<Contact>("order_contacts WHERE id = order_key || '.' || tenant_key")
}

/// Like [`of`].
pub(crate) fn take(store: &Store, lists: &mut Lists) -> Result<Option<String>> {
    store.vault.open_optional(lists.take::<Contact>()?.pop().map(|it| it.email))
}

pub async fn set(
    store: &Store,
    tx: &mut Transaction,
    booking: &Booking,
    email: &str,
) -> Result<()> {
    let upsert = "INSERT INTO order_contacts (id, tenant_id, order_id, email, email_index)
        VALUES ($1, $2, $3, $4, $5) ON CONFLICT (id) DO UPDATE SET email = $4, email_index = $5";
    let email = validate::email(email)?;
    let sealed = store.vault.seal(&email);
    let index = store.vault.index(&email);
    let upsert = sql!(upsert, key(booking), booking.tenant_id, booking.order_id(), sealed, index);
    upsert.execute(&mut **tx).await.map(drop)
}

pub async fn remove(tx: &mut Transaction, booking: &Booking) -> Result<()> {
    let delete = sql!("DELETE FROM order_contacts WHERE id = $1", key(booking));
    delete.execute(&mut **tx).await.map(drop)
}
