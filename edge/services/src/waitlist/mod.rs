//! The shop's side of the waitlist. The cluster keeps the order and makes the offers.
//!
//! A row records what the buyer asked for before the cluster is called. `sync.rs` then brings both
//! sides into agreement, and repeats this until the entry is settled.

mod checks;
mod closing;
mod entries;
mod inventory;
mod join;
mod offers;
mod party;
mod restore;
mod shop_routes;
mod staff_routes;
mod suspension;
mod sync;

pub(crate) use self::checks::notice;
pub(crate) use self::closing::close_refunded;
pub(crate) use self::restore::restore;
use base::error::Result;
use base::store::{Table, Transaction, sql};
use sales::catalog::shows::Show;

use crate::app::{Service, Tasks};

pub(crate) const SERVICE: Service = Service {
    routes: staff_routes::routes,
    direct_routes: shop_routes::routes,
    tasks,
    personal: &[Table {
        name: "waitlist_entries",
        key: "id",
        sealed: &[],
        export: Some(
            "SELECT id, show_id, party, status, created_at, ended_at FROM waitlist_entries
            WHERE user_id = $1",
        ),
        erase: &["DELETE FROM waitlist_entries WHERE user_id = $1"],
    }],
    erase: Some(|app, user| Box::pin(sync::leave_all(app, user))),
    ..Service::NONE
};

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.jobs(checks::POLICY, checks::run);
    tasks.jobs(checks::POLICY, suspension::await_sale);
    tasks.jobs(checks::POLICY, suspension::leave);
    tasks.every("waitlist checks", 1000, checks::enqueue_due);
    tasks.every("waitlist purge", 60_000, entries::purge);
}

/// Deletes the rows of a show that is being purged.
pub(crate) async fn purge_show(tx: &mut Transaction, show: &Show) -> Result<()> {
    sql!("DELETE FROM waitlist_entries WHERE show_id = $1", show.id).execute(&mut **tx).await?;
    Ok(())
}
