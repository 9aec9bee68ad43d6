//! Brings a restored trip's waitlist up to date with the rows.

use base::error::Result;
use base::store::sql;
use client_sdk::WaitlistStatus;
use sales::admission::incarnation;
use sales::catalog::shows::Show;

use super::entries::{Entry, Status};
use super::inventory;
use crate::app::App;

/// Removes the parties that have left. Those that the cluster has lost join again, in their order.
pub(crate) async fn restore(app: &App, show: &Show, former: Option<u64>) -> Result<()> {
    let former = former.map(u64::cast_signed);
    let current = incarnation::of(show);
    if former != current {
        let update =
            "UPDATE waitlist_entries SET incarnation = $3 WHERE show_id = $1 AND incarnation >= $2";
        sql!(update, show.id, former, current).execute(&app.store.writer).await?;
    }
    let check = "UPDATE waitlist_entries SET status = $2, check_at = 0, revision = revision + 1
        WHERE id = $1 AND ended_at IS NULL";
    let select = sql!("SELECT * FROM waitlist_entries WHERE show_id = $1", show.id);
    for entry in select.all::<Entry>(&app.store.reader).await? {
        match (entry.status, inventory::status(app, show, entry.hold_id).await?) {
            (Status::Joining | Status::Waiting, found) => {
                let status = if found.is_some() { entry.status } else { Status::Joining };
                sql!(check, entry.id, status).execute(&app.store.writer).await?;
            }
            (_, None) | (Status::Offered, Some(WaitlistStatus::Offered(_))) => {}
            _ => inventory::leave(app, show, entry.hold_id).await?,
        }
    }
    Ok(())
}
