//! Checks the prices of a schedule's next revision.

use base::error::{Error, Result};
use identity::orgs::{Member, Permission};
use sales::catalog::fare_tables::FareTable;
use sales::catalog::free_fares;
use sales::catalog::known_prices::{self, Siblings};
use sales::catalog::pricing::Price;
use sales::catalog::shows::Offer;

use super::schedules::{Definition, Schedule};
use crate::app::App;

/// The prices to store for a vehicle with these zones. Staff without the permission `pricing` can
/// only keep those of the schedule, or take those of its new route.
pub(super) async fn allowed(
    app: &App,
    staff: &Member,
    old: Option<&Schedule>,
    new: &Schedule,
    zones: &[String],
) -> Result<Vec<Price>> {
    if staff.may(Permission::Pricing) {
        return Ok(new.definition.prices.clone());
    }
    let on_same_route = old.filter(|old| old.route_id == new.route_id);
    // A fare class has a price too, which was not chosen for another route.
    let classes = on_same_route.map(|old| old.definition.classes.as_slice()).unwrap_or_default();
    let changes_classes = old.is_some_and(|old| old.definition.classes != new.definition.classes);
    if changes_classes || new.definition.classes != classes {
        return Err(known_prices::refusal(staff, "classes"));
    }
    let asked = offer(&new.definition)?;
    let Some(old) = on_same_route else {
        let siblings = Siblings::Route(&new.route_id);
        return known_prices::for_new(app, staff, siblings, &asked, zones).await;
    };
    known_prices::reuse(&offer(&old.definition)?, &asked.prices, zones)
        .ok_or_else(|| known_prices::refusal(staff, "prices"))
}

fn offer(definition: &Definition) -> Result<Offer> {
    Offer::new(&definition.currency, definition.prices.clone(), definition.waiting_room)
}

/// A price may be zero only because the old route's fare table takes precedence.
pub(super) async fn check_new_route(
    app: &App,
    old: &Schedule,
    new: &Schedule,
    zones: &[String],
) -> Result<()> {
    if old.route_id == new.route_id || !free_fares::has_free_zone(&new.definition.prices, zones) {
        return Ok(());
    }
    let db = &app.store.reader;
    let had_table = FareTable::find(db, &old.route_id).await?.is_some();
    if had_table && FareTable::find(db, &new.route_id).await?.is_none() {
        let reason = "has no fare table, so a price of 0 would make rides free; save a table for \
            it first, or set the prices";
        return Err(Error::invalid("route_id", reason));
    }
    Ok(())
}
