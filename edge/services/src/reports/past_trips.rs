//! Keeps the load of finished legs once the show or the cluster no longer describes them.

use base::config::Config;
use base::error::Result;
use base::store::{Transaction, sql};
use base::time::Time;
use sales::catalog::events::Status;
use sales::catalog::shows::{Show, TripState};
use sales::orders::ride::Ride;

use super::load;

/// Stores the legs that were over at that time. A trip is stored only once, so that a replay of
/// the feed cannot give it the bookings of another incarnation.
pub(super) async fn save(
    config: &Config,
    tx: &mut Transaction,
    show: &Show,
    at: Time,
) -> Result<()> {
    let terms = &show.terms;
    let last =
        (0..terms.leg_count()).rfind(|&leg| Ride::new(show, leg, leg + 1, config).is_over(at));
    let Some((last, starts_at)) = last.zip(terms.boarding_ends(0)) else { return Ok(()) };
    if show.status != Status::Published {
        return Ok(());
    }
    let figures = load::of_first_legs(tx, show, last + 1).await?;
    let insert = "INSERT INTO report_past_trips
            (id, tenant_id, show_id, starts_at, listed_until, figures)
        VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING";
    let id = format!("{}.{}", show.id, starts_at.0);
    let until = terms.boarding_ends(last);
    let insert = sql!(insert, id, show.tenant_id, show.id, starts_at, until, figures);
    insert.execute(&mut **tx).await.map(drop)
}

/// Keeps the figures of a show whose row is about to be deleted, or to describe another trip.
pub(crate) async fn keep_load(config: &Config, tx: &mut Transaction, show: &Show) -> Result<()> {
    let withdrawn = "SELECT COUNT(*) FROM report_trips WHERE trip_id = $1 AND state = 'withdrawn'";
    if show.trip_state == TripState::Cancelled
        || sql!(withdrawn, show.trip_id).count(&mut **tx).await? > 0
    {
        return Ok(());
    }
    save(config, tx, show, Time::now()).await
}

pub(crate) async fn purge_show(config: &Config, tx: &mut Transaction, show: &Show) -> Result<()> {
    keep_load(config, tx, show).await?;
    sql!("DELETE FROM report_bookings WHERE trip_id = $1", show.trip_id).execute(&mut **tx).await?;
    sql!("DELETE FROM report_trips WHERE trip_id = $1", show.trip_id).execute(&mut **tx).await?;
    Ok(())
}
