//! The prices of a swap that the cluster is about to apply.
//!
//! The feed can report the swap before the request that made it has stored its prices, and that
//! request can crash. Without this record, the new zones would be sold, and downgrades refunded, at
//! prices that staff have replaced.

use std::collections::BTreeSet;

use base::error::Result;
use base::store::sql;
use client_sdk::pb;
use serde::{Deserialize, Serialize};

use super::pricing::Price;
use super::seating::SeatingHash;
use super::shows::{self, Offer, Terms};
use crate::app::App;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SwapPrices {
    /// That of the new layout.
    seating: SeatingHash,
    prices: Vec<Price>,
    unpriced: BTreeSet<String>,
    ignores_fare_table: bool,
}

impl SwapPrices {
    pub(super) fn new(layout: &pb::Layout, offer: &Offer) -> Self {
        Self {
            seating: SeatingHash::of_layout(layout),
            prices: offer.prices.clone(),
            unpriced: offer.unpriced.clone(),
            ignores_fare_table: offer.ignores_fare_table,
        }
    }
}

/// Replaces the show's record. `None` withdraws it.
pub(super) async fn store(app: &App, show_id: &str, prices: Option<SwapPrices>) -> Result<()> {
    let update =
        "UPDATE shows SET revision = revision + 1, terms = $3 WHERE id = $1 AND revision = $2";
    let prices = prices.map(Box::new);
    loop {
        let mut show = shows::get(&app.store, show_id).await?;
        show.terms.swap_prices.clone_from(&prices);
        let update = sql!(update, show.id, show.revision, show.terms);
        let updated_rows = update.execute(&app.store.writer).await?;
        if updated_rows == 1 {
            return Ok(());
        }
    }
}

/// The offer of the recorded swap, if the trip has got its layout since the `terms` were written.
pub(super) fn offer(terms: &Terms, trip: &pb::GetTripResponse) -> Option<Offer> {
    let swap = terms.swap_prices.as_ref()?;
    let has_new_layout = terms.seating != Some(swap.seating)
        && terms.describe(trip)
        && SeatingHash::of_trip(trip) == swap.seating;
    if !has_new_layout {
        return None;
    }
    let mut offer = terms.offer();
    offer.prices.clone_from(&swap.prices);
    offer.unpriced.clone_from(&swap.unpriced);
    offer.ignores_fare_table = swap.ignores_fare_table;
    offer.set_zones(None, trip.zones.iter().map(|zone| zone.zone.clone()));
    Some(offer)
}
