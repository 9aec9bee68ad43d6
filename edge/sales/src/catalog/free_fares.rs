//! Finds the changes that make tickets free without asking for a price of zero.

use base::error::{Error, Result};
use client_sdk::pb;

use super::fare_tables;
use super::pricing::{Price, PricedZone};
use super::shows::{Offer, Show};
use crate::app::App;

pub(super) fn is_free(zone: &PricedZone) -> bool {
    zone.price(1) == 0
}

/// Whether one of these zones is for sale at a price of zero.
pub fn has_free_zone(prices: &[Price], names: &[String]) -> bool {
    zones(prices, names).iter().any(is_free)
}

/// The named zones that are for sale, with their prices. The default price is listed as a zone
/// without a name, because it applies to the zones of a later layout.
fn zones(prices: &[Price], names: &[impl AsRef<str>]) -> Vec<PricedZone> {
    let names = names.iter().map(AsRef::<str>::as_ref).chain([""]);
    let priced = names.filter_map(|name| PricedZone::new(prices, name, false));
    priced.filter(|zone| !zone.is_off_sale).collect()
}

/// For changed prices, which take a trip off its fare table although staff have not asked for that.
/// A 0 among them may only have stood for the table's fares.
pub async fn check_leaving_table(
    app: &App,
    show: &Show,
    prices: &[Price],
    names: &[String],
) -> Result<()> {
    let priced = names.iter().filter_map(|name| PricedZone::new(prices, name, false));
    let mut free = priced.filter(|zone| !zone.is_off_sale && is_free(zone));
    if let Some(PricedZone { name, .. }) = free.next()
        && fare_tables::of_show(app, show).await?.is_some()
    {
        let reason = format!(
            "changed prices replace the route's fare table, so {name} would be free; give it a \
             price, or first choose whether the trip uses the table"
        );
        return Err(Error::invalid("prices", reason));
    }
    Ok(())
}

/// Whether the `offer` for a new layout with the zones `names` makes places free that were not.
/// Merging a zone into a free one does that, although no price changes.
pub fn frees_places(
    show: &Show,
    offer: &Offer,
    names: &[String],
    renamed: &[pb::ZoneMapping],
) -> bool {
    let present = Vec::from_iter(show.terms.zones.iter().map(|zone| zone.name.as_str()));
    let mut old = zones(&show.terms.offer().prices, &present);
    let new = zones(&offer.prices, names);
    if old.iter().chain(&new).all(is_free) {
        return false;
    }
    // Zones that are merged then have the same name.
    for zone in &mut old {
        if let Some(mapping) = renamed.iter().find(|it| it.old_zone == zone.name) {
            zone.name.clone_from(&mapping.new_zone);
        }
    }
    let was_free = |zone: &PricedZone| {
        let mut former = old.iter().filter(|it| it.name == zone.name).peekable();
        former.peek().is_some() && former.all(is_free)
    };
    new.iter().any(|zone| is_free(zone) && !was_free(zone))
}
