//! Gives a trip another layout: that of a vehicle or of a hall.

use std::collections::BTreeMap;

use base::error::{Error, Result};
use client_sdk::{UpdateTrip, pb};
use identity::orgs::{Member, Permission};
use sales::catalog::edit::overrides::Aspect;
use sales::catalog::plan::{self, ChangePlan, PlanPrices};
use sales::catalog::pricing::{self, Price};
use sales::catalog::shows::{Offer, Show};
use sales::catalog::zone_changes::ZoneChange;
use sales::catalog::{edit, free_fares, known_prices, names};
use sales::orders::disruption::preview::add_refunds;
use sales::pricing::paused_seasons;

use crate::app::App;

pub(super) struct NewLayout {
    pub(super) layout: pb::Layout,
    /// What else the update has.
    pub(super) other: pb::TripUpdate,
}

pub(super) struct Swap {
    change: pb::TripUpdate,
    zones: ZoneChange,
    offer: Offer,
    plan: ChangePlan,
    plan_prices: PlanPrices,
    aspects: Vec<Aspect>,
    /// Of the trip whose prices the offer has carried over.
    if_names: u64,
    /// Set if the member may preview the swap, but not apply it with these prices.
    refusal: Option<Error>,
}

/// The show's offer for the zones of a new layout. `renamed` is the mapping of the update's preview.
pub(super) async fn carried_offer(
    app: &App,
    show: &Show,
    layout: &pb::Layout,
    renamed: &[pb::ZoneMapping],
) -> Result<Offer> {
    let mut offer = show.terms.offer();
    zone_change(app, show, layout, renamed).await?.apply(&mut offer);
    Ok(offer)
}

async fn zone_change(
    app: &App,
    show: &Show,
    layout: &pb::Layout,
    renamed: &[pb::ZoneMapping],
) -> Result<ZoneChange> {
    let follow = |zone: &String| {
        let new = renamed.iter().find(|it| it.old_zone == *zone).map_or(zone, |it| &it.new_zone);
        (zone.clone(), Some(new.clone()))
    };
    let mapping = show.terms.zone_names().map(follow).collect();
    ZoneChange::new(app, show, layout, &mapping).await
}

/// Gives the offer new prices. Returns whether a zone is then sold differently.
async fn reprice(
    app: &App,
    show: &Show,
    offer: &mut Offer,
    prices: &[Price],
    zones: &[String],
) -> Result<bool> {
    let has_other_amounts = pricing::differ(&offer.prices, prices, zones);
    if has_other_amounts {
        free_fares::check_leaving_table(app, show, prices, zones).await?;
        offer.ignores_fare_table = true;
    }
    let has_other_zones_on_sale = pricing::differ_in_sale(&offer.prices, prices, zones);
    offer.set_prices(prices.to_vec());
    Ok(has_other_amounts || has_other_zones_on_sale)
}

impl Swap {
    /// Fails unless every zone of the layout will have a price, or be off sale.
    pub(super) async fn plan(
        app: &App,
        staff: &Member,
        show: &Show,
        NewLayout { layout, other }: NewLayout,
        zone_mapping: &BTreeMap<String, String>,
        prices: Option<&[Price]>,
    ) -> Result<Self> {
        let refreshed = names::refreshed(app, show).await?;
        let show = refreshed.as_ref().unwrap_or(show);
        let zones = Vec::from_iter(layout.zones.iter().map(|zone| zone.name.clone()));
        let pairs = zone_mapping.clone().into_iter();
        let pairs = pairs.map(|(old_zone, new_zone)| pb::ZoneMapping { old_zone, new_zone });
        let change =
            pb::TripUpdate { layout: Some(layout.clone()), zone_mapping: pairs.collect(), ..other };
        let mut preview = plan::preview(app, &show.trip_id, change.clone()).await?;
        let zone_change = zone_change(app, show, &layout, &preview.zone_mapping).await?;
        let mut offer = show.terms.offer();
        zone_change.apply(&mut offer);
        let may_set_prices = staff.may(Permission::Pricing);
        let mut sets_prices = false;
        let mut repriced = false;
        if let Some(prices) = prices {
            pricing::check_complete(prices, &Vec::from_iter(zones.iter().map(String::as_str)))?;
            pricing::check_payable(&app.config, &show.terms.currency, prices)?;
            if !may_set_prices && let Some(kept) = known_prices::reuse(&offer, prices, &zones) {
                repriced = pricing::differ_in_sale(&offer.prices, &kept, &zones);
                offer.set_prices(kept);
            } else {
                sets_prices = true;
                repriced = reprice(app, show, &mut offer, prices, &zones).await?;
            }
        } else if !may_set_prices {
            repriced = known_prices::leave_unpriced_off_sale(&mut offer, &zones);
        }
        if let Some(zone) = zones.iter().find(|zone| offer.price_of(zone).is_none()) {
            return Err(Error::invalid("prices", format!("zone {zone:?} has no price")));
        }
        sets_prices |= free_fares::frees_places(show, &offer, &zones, &preview.zone_mapping);
        // Only those who can price a zone must keep one on sale. For the others, the passengers
        // need the vehicle anyway.
        let refusal = if may_set_prices {
            pricing::check_for_sale(&offer.prices, &zones).err()
        } else {
            sets_prices.then(|| known_prices::refusal(staff, "prices"))
        };
        let plan_prices = PlanPrices::new(show, &change, Some(&offer));
        preview.plan_id = plan_prices.convert(preview.plan_id);
        Ok(Self {
            change,
            zones: zone_change,
            offer,
            plan: preview.into(),
            plan_prices,
            aspects: Aspect::select([(Aspect::Vehicle, true), (Aspect::Prices, repriced)]),
            if_names: show.terms.if_names(),
            refusal,
        })
    }

    pub(super) async fn preview(self, app: &App, show: &Show) -> Result<ChangePlan> {
        let mut plan = self.plan;
        if let Some(layout) = &self.change.layout {
            plan.paused_seasons = paused_seasons(app, show, layout).await?;
            let zones = layout.zones.iter().filter_map(|zone| self.offer.price_of(&zone.name));
            plan.off_sale_zones = zones.filter(|it| it.is_off_sale).map(|it| it.name).collect();
        }
        let after = Box::pin(self.zones.preview(app, show, &self.offer)).await?;
        add_refunds(app, &mut plan, &after, self.change.layout.clone()).await?;
        plan.labelled(app, show, self.change.layout).await
    }

    pub(super) async fn apply(
        self,
        app: &App,
        show: &Show,
        has_consent: bool,
        plan_id: u64,
    ) -> Result<()> {
        if let Some(refusal) = self.refusal {
            return Err(refusal);
        }
        let request = UpdateTrip::new(&show.trip_id, self.change).displace(has_consent);
        let request = request.if_plan(self.plan_prices.convert(plan_id)).if_names(self.if_names);
        edit::update_alone(app, show, request, Some(&self.offer), &self.aspects).await
    }
}
