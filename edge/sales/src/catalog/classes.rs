//! The prices of a show's fare classes. The cluster has their limits, and grants their places.

use std::collections::BTreeMap;
use std::time::Duration;

use base::error::Result;
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Transaction, sql};
use client_sdk::pb;
use gateway::inventory::cache::{Audience, Detail, ReadQuery};
use serde::{Deserialize, Serialize};

use super::shows::Show;
use super::split_offers::free_with_changes;
use crate::app::App;

/// A list shows the ordinary fare rather than wait longer for a shard that is down.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The class of the ordinary fare, which has no limit and the last rank. A refused hold id stays
/// refused, so a request for the cheapest class must succeed when all others are closed.
pub(crate) const REGULAR: &str = "regular";

/// In minor units, by the name of the class.
#[derive(Serialize, Deserialize)]
pub(crate) struct ClassPrices(BTreeMap<String, u32>);
stored_as!(ClassPrices, String, to_json, from_json);

impl ClassPrices {
    /// `None` stands for the ordinary fare.
    pub(crate) fn of(&self, class: &str) -> Option<u32> {
        self.0.get(class).copied()
    }

    /// The classes that cost less than the ordinary `fare`. No other class is worth a place.
    pub(crate) fn below(&self, fare: i64) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str).filter(move |class| is_discount(self.of(class), fare))
    }

    pub(crate) fn are_all_below(&self, fare: i64) -> bool {
        self.below(fare).count() == self.0.len()
    }
}

pub(crate) fn is_discount(class_price: Option<u32>, fare: i64) -> bool {
    class_price.is_some_and(|price| i64::from(price) < fare)
}

/// Of the classes that have a place for the whole trip. `None` also if the cluster does not answer.
#[base::boxed]
pub(super) async fn lowest_open_price(app: &App, show: &Show) -> Option<u32> {
    if !show.terms.sells_by_class {
        return None;
    }
    let read = app.trips.get(&show.trip_id, ReadQuery::default(), Detail::Totals, Audience::Public);
    let read = tokio::time::timeout(READ_TIMEOUT, read).await.ok()?.ok()?;
    let offers = free_with_changes(app, show, show.terms.legs(None).ok()?, &read.trip);
    let offers = tokio::time::timeout(READ_TIMEOUT, offers).await;
    let offers = offers.ok().and_then(Result::ok).unwrap_or_default();
    let with_changes = offers.classes.iter().filter(|class| {
        class.available > 0 && (class.zone.is_empty() || offers.free.contains_key(&class.zone))
    });
    let is_open = |class: &&pb::FareClass| {
        let mut zones = read.trip.zones.iter().filter(|it| it.totals.is_some_and(|it| it.free > 0));
        let is_for_sale = |zone: &str| show.terms.ensure_for_sale(zone).is_ok();
        class.available > 0
            && zones
                .any(|it| (class.zone.is_empty() || class.zone == it.zone) && is_for_sale(&it.zone))
    };
    let open = read.trip.classes.iter().filter(is_open).chain(with_changes);
    // The cluster would choose such a class first, and the buyer would pay the ordinary fare.
    let follows_unpriced = |class: &pb::FareClass| {
        let unpriced =
            read.trip.classes.iter().filter(|it| show.class_prices.of(&it.name).is_none());
        let mut earlier = unpriced.filter(|it| (it.rank, &it.name) < (class.rank, &class.name));
        earlier.any(|it| it.available > 0 && (it.zone.is_empty() || it.zone == class.zone))
    };
    open.filter(|it| !follows_unpriced(it)).filter_map(|it| show.class_prices.of(&it.name)).min()
}

/// Sets or removes one price.
pub(crate) async fn set_price(
    tx: &mut Transaction,
    show: &str,
    class: &str,
    amount: Option<u32>,
) -> Result<()> {
    let lock = "UPDATE shows SET class_prices = class_prices WHERE id = $1 RETURNING *";
    let Some(locked) = sql!(lock, show).optional::<Show>(&mut **tx).await? else { return Ok(()) };
    let mut prices = locked.class_prices;
    match amount {
        Some(amount) => prices.0.insert(class.to_owned(), amount),
        None => prices.0.remove(class),
    };
    let update = sql!("UPDATE shows SET class_prices = $2 WHERE id = $1", show, prices);
    update.execute(&mut **tx).await.map(drop)
}

pub(super) async fn clear_prices(tx: &mut Transaction, show: &str) -> Result<()> {
    let update =
        sql!("UPDATE shows SET class_prices = '{}', schedule_classes = '{}' WHERE id = $1", show);
    update.execute(&mut **tx).await.map(drop)
}
