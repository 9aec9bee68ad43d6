//! A fare of zero needs the permission `pricing`, as a complimentary ticket does. Without it, staff
//! can publish what is free in every zone, and keep the free fares that exist.

use base::error::{Code, Error, Result};
use client_sdk::pb;
use identity::orgs::{Member, Permission};

use super::fare_tables;
use super::pricing::{Price, PricedZone};
use super::shows::{Offer, Show};
use crate::app::App;

/// `field` is the part of the request that makes tickets free.
pub fn require_pricing(staff: &Member, field: &str) -> Result<()> {
    if staff.may(Permission::Pricing) {
        return Ok(());
    }
    let role = staff.role;
    let message = format!("making tickets free needs the permission pricing, which a {role} lacks");
    Err(Code::FORBIDDEN.error(message).detail("field", field))
}

pub fn is_free(zone: &PricedZone) -> bool {
    zone.price(1) == 0
}

/// The named zones that are for sale, with their prices. The default price is listed as a zone
/// without a name, because it applies to the zones of a later layout.
pub fn zones(prices: &[Price], names: &[impl AsRef<str>]) -> Vec<PricedZone> {
    let names = names.iter().map(AsRef::<str>::as_ref).chain([""]);
    let priced = names.filter_map(|name| PricedZone::new(prices, name, false));
    priced.filter(|zone| !zone.is_off_sale).collect()
}

/// `old` is empty for something new, and has several zones of one name if they are merged.
pub fn check(staff: &Member, old: &[PricedZone], new: &[PricedZone]) -> Result<()> {
    let was_free = |zone: &PricedZone| {
        let mut former = old.iter().filter(|it| it.name == zone.name).peekable();
        former.peek().is_some() && former.all(is_free)
    };
    if old.iter().chain(new).all(is_free) || new.iter().filter(|it| is_free(it)).all(was_free) {
        return Ok(());
    }
    require_pricing(staff, "prices")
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

/// Checks the `offer` for a show that will have the zones `names`.
pub async fn check_show(
    app: &App,
    staff: &Member,
    show: &Show,
    offer: &Offer,
    names: &[String],
    renamed: &[pb::ZoneMapping],
) -> Result<()> {
    let new = zones(&offer.prices, names);
    // The show's own prices may be zero only because the table takes precedence.
    let uses_own_zero = offer.ignores_fare_table && new.iter().any(is_free);
    if uses_own_zero && fare_tables::of_show(app, show).await?.is_some() {
        return require_pricing(staff, "prices");
    }
    let present = Vec::from_iter(show.terms.zones.iter().map(|zone| zone.name.as_str()));
    let mut old = zones(&show.terms.offer().prices, &present);
    for zone in &mut old {
        if let Some(mapping) = renamed.iter().find(|it| it.old_zone == zone.name) {
            zone.name.clone_from(&mapping.new_zone);
        }
    }
    check(staff, &old, &new)
}
