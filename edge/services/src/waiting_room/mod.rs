//! A first-come, first-served queue per show. All of its state is in SQL.

pub(crate) mod admission;
mod arrivals;
mod auto;
mod pace;
mod queue;
mod routes;

pub(crate) use self::arrivals::Arrivals;
pub use self::queue::depth;
use base::error::Result;
use base::store::{Table, Transaction, sql};
use sales::catalog::shows::Show;

use crate::app::Service;

pub const SERVICE: Service = Service {
    routes: routes::routes,
    tasks: |tasks| {
        tasks.every("admission", 500, admission::run);
        tasks.every("measuring the load of shows", 500, auto::run);
    },
    personal: &[Table {
        name: "queue_entries",
        export: Some("SELECT show_id, quantity, admitted_at FROM queue_entries WHERE user_id = $1"),
        erase: &["DELETE FROM queue_entries WHERE user_id = $1"],
        ..Table::NONE
    }],
    expired: &[
        "DELETE FROM queue_loads WHERE started_at < $1",
        "DELETE FROM queue_entries WHERE expires_at < $1 OR EXISTS (SELECT 1 FROM shows
            WHERE id = show_id AND (listed_until < $1 OR trip_state IN ('cancelled', 'removed')))",
        "DELETE FROM queues WHERE EXISTS (SELECT 1 FROM shows
            WHERE id = show_id AND (listed_until < $1 OR trip_state IN ('cancelled', 'removed')))
            AND NOT EXISTS (SELECT 1 FROM queue_entries e WHERE e.show_id = queues.show_id)",
    ],
    ..Service::NONE
};

/// Deletes the rows of a show that is being purged.
pub(crate) async fn purge_show(tx: &mut Transaction, show: &Show) -> Result<()> {
    sql!("DELETE FROM queue_entries WHERE show_id = $1", show.id).execute(&mut **tx).await?;
    sql!("DELETE FROM queues WHERE show_id = $1", show.id).execute(&mut **tx).await?;
    Ok(())
}
