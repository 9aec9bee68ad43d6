//! Lists the stored prices that this release does not charge as earlier ones did.
//!
//! Those let a price for all zones replace a zone's own, and skipped a rule that failed. A shop
//! whose upcoming trips depend on that does not start until an operator has accepted the list.

use std::collections::BTreeMap;

use base::error::{Code, Result};
use base::store::sql;
use base::time::Time;
use futures::future::try_join_all;
use serde::Serialize;

use super::review::{Depth, PriceFinding, PriceReview};
use crate::app::App;
use crate::catalog::shows::Show;

/// What becomes of a zone's tickets on the trips of one title.
#[derive(Serialize)]
pub struct PriceChange {
    /// The id of the seller.
    pub organisation: String,
    /// The title of the trips.
    pub title: String,
    /// Empty if the trips could not be checked.
    pub zone: String,
    /// `off_sale`, `own_price`, or `unknown` if the trips could not be checked.
    pub effect: &'static str,
    /// The cause, and what to do.
    pub message: String,
    /// How many upcoming trips it concerns.
    pub trips: u32,
    /// One of those trips.
    pub trip_id: String,
    /// Some of that trip's rides that it concerns. Empty for all.
    pub rides: Vec<String>,
}

/// For the upcoming trips of all organisations.
#[base::boxed]
pub async fn list(app: &App) -> Result<Vec<PriceChange>> {
    let select = "SELECT * FROM shows WHERE id > $1 AND trip_state IN ('open', 'unpriced')
        AND (listed_until IS NULL OR listed_until > $2) ORDER BY id LIMIT 100";
    let mut changes = BTreeMap::new();
    let mut after = String::new();
    loop {
        let shows: Vec<Show> = sql!(select, after, Time::now()).all(&app.store.reader).await?;
        let Some(last) = shows.last() else { return Ok(changes.into_values().collect()) };
        after.clone_from(&last.id);
        let reviews = Vec::from_iter(shows.iter().map(|show| changes_of(app, show)));
        for change in try_join_all(reviews).await?.into_iter().flatten() {
            let key = [&change.organisation, &change.title, &change.zone, &change.message];
            let key = key.map(String::clone);
            changes.entry(key).or_insert(change).trips += 1;
        }
    }
}

async fn changes_of(app: &App, show: &Show) -> Result<Vec<PriceChange>> {
    // Such rules cost a read from the cluster for each ride.
    let reads_occupancy = app.pricing.rules.get(&show.tenant_id).await?.reads_occupancy();
    let depth = if reads_occupancy { Depth::Quick } else { Depth::Full };
    let review = PriceReview::of(app, show, depth).await?;
    let change = |effect, zone, message, rides| PriceChange {
        organisation: show.tenant_id.clone(),
        title: show.title.clone(),
        zone,
        effect,
        message,
        trips: 0,
        trip_id: show.trip_id.to_string(),
        rides,
    };
    let of_finding = |effect, finding: PriceFinding| {
        let rides = finding.rides.iter().map(|ride| format!("{} to {}", ride.from, ride.to));
        change(effect, finding.zone, finding.message, rides.collect())
    };
    let mut changes = Vec::new();
    changes.extend(review.off_sale.into_iter().map(|it| of_finding("off_sale", it)));
    changes.extend(review.not_applied.into_iter().map(|it| of_finding("own_price", it)));
    if review.lacks_cluster {
        let message = "the cluster did not answer, so fare classes and price rules are not checked";
        changes.push(change("unknown", String::new(), message.to_owned(), Vec::new()));
    }
    Ok(changes)
}

/// Lets the shop start with whatever [`list`] finds.
pub async fn accept(app: &App) -> Result<()> {
    let insert = "INSERT INTO price_checks (id) VALUES (1) ON CONFLICT DO NOTHING";
    sql!(insert).execute(&app.store.writer).await.map(drop)
}

/// Fails on a database of an earlier release that has such prices, and logs them.
#[base::boxed]
pub async fn ensure_accepted(app: &App) -> Result<()> {
    if sql!("SELECT COUNT(*) FROM price_checks").count(&app.store.reader).await? > 0 {
        return Ok(());
    }
    let changes = list(app).await?;
    if changes.is_empty() {
        return accept(app).await;
    }
    for PriceChange { organisation, title, zone, effect, message, trips, rides, .. } in &changes {
        let cause = message;
        tracing::error!(organisation, title, zone, effect, trips, ?rides, cause, "price changes");
    }
    Err(Code::CONFLICT.error(format!(
        "this release would take stored prices off sale or replace them, as logged above (entries: \
         {}); list them with `seatgrid trip price-changes`, and add --accept to let the shop start",
        changes.len()
    )))
}
