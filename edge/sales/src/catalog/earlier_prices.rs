//! Decides which zones need a price after a restore has brought an earlier layout back.
//!
//! Prices follow the restore's mapping. That does not give the earlier prices if the operator had
//! to choose the mapping, or if the trip was deleted since. A show therefore remembers what its
//! zones cost when an update replaced their names.
//!
//! 1. A zone that would return cheaper, or on sale although it was not, needs a price.
//! 2. So does one with any other price, unless staff have changed the prices since.
//!
//! For example, Front costs 90.00 and Back 20.00. A swap trades their names, and the trip is then
//! deleted and restored. By its name, Front would cost 20.00, so it needs a price.

use base::store::columns::to_json;
use serde::{Deserialize, Serialize};

use super::names::NamesId;
use super::offer::Offer;
use super::pricing::PricedZone;
use super::shows::Terms;
use super::trip_restore::is_safe;
use super::zone_changes::FormerNames;

/// Bounds a show's row.
const MAX_LAYOUTS: usize = 4;

/// The zones of a show when an update replaced their names.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct EarlierPrices {
    names_id: NamesId,
    zones: Vec<PricedZone>,
    #[serde(default, skip_serializing_if = "FormerNames::is_empty")]
    pub(super) former_names: FormerNames,
    /// Whether staff have changed the show's prices since.
    #[serde(default)]
    is_repriced: bool,
}

impl EarlierPrices {
    pub(super) fn find(terms: &Terms, names_id: Option<NamesId>) -> Option<&Self> {
        terms.earlier_prices.iter().find(|it| Some(it.names_id) == names_id)
    }

    /// Whether this has the last price that staff have set for the zone.
    pub(super) fn has_last_price_of(&self, zone: &str) -> bool {
        !self.is_repriced && self.zones.iter().any(|earlier| earlier.name == zone)
    }

    /// Takes the price from each zone that would not return as it was.
    pub(super) fn withhold_others(&self, offer: &mut Offer) {
        for earlier in &self.zones {
            let Some(now) = offer.price_of(&earlier.name) else { continue };
            let is_same = now.is_sold_like(earlier);
            let is_chosen = self.is_repriced && is_safe(&now, earlier);
            if !is_same && !is_chosen {
                offer.unpriced.insert(earlier.name.clone());
            }
        }
    }
}

/// What the `new` terms remember, the latest first. `offer` is that of staff, if they made one.
pub(super) fn remember(old: &Terms, new: &Terms, offer: Option<&Offer>) -> Vec<EarlierPrices> {
    let mut all = old.earlier_prices.clone();
    // After a swap back by hand, the first entry still has the prices from before the mistake.
    let is_known = EarlierPrices::find(old, old.names_id).is_some();
    if let Some(names_id) = old.names_id
        && old.names_id != new.names_id
        && !is_known
    {
        let zones = old.all_zones().cloned().collect();
        let former_names = old.former_names.clone();
        all.insert(0, EarlierPrices { names_id, zones, former_names, is_repriced: false });
    }
    let is_repriced = offer.is_some_and(|it| to_json(&it.prices) != to_json(&old.offer().prices));
    if is_repriced {
        all.iter_mut().for_each(|earlier| earlier.is_repriced = true);
    }
    // The present prices are then the ones that a later restore must bring back.
    let is_restored = new.restore_fence > old.restore_fence;
    if is_repriced || is_restored {
        all.retain(|earlier| Some(earlier.names_id) != new.names_id);
    }
    all.truncate(MAX_LAYOUTS);
    all
}
