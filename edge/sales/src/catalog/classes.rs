//! The prices of a show's fare classes. The cluster has their limits, and grants their places.

use std::collections::BTreeMap;

use base::error::Result;
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Transaction, sql};
use serde::{Deserialize, Serialize};

use super::shows::Show;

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

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }
}

pub(crate) fn is_discount(class_price: Option<u32>, fare: i64) -> bool {
    class_price.is_some_and(|price| i64::from(price) < fare)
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
