//! A season's dates, each date's share of its price, and whether they can be sold together.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use base::config::Config;
use base::error::{Code, Error, Result};
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Store, row, sql};
use base::tenant;
use client_sdk::ids::TripId;
use client_sdk::{Client, pb};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Fares;
use crate::app::App;
use crate::catalog::base_fares::BaseFares;
use crate::catalog::names::NamesId;
use crate::catalog::plan::PausedSeason;
use crate::catalog::pricing;
use crate::catalog::seating::SeatingHash;
use crate::catalog::shows::Show;
use crate::payments::amounts::Chargeable;

pub(crate) struct Season {
    pub(crate) id: String,
    pub(crate) tenant_id: String,
    pub(crate) title: String,
    pub(crate) currency: String,
    pub(crate) terms: Terms,
}
row!(Season: id, tenant_id, title, currency, terms);

#[derive(Serialize, Deserialize)]
pub(crate) struct Terms {
    /// In the order of their start.
    pub(crate) dates: Vec<ShowRef>,
    pub(crate) prices: Vec<SeasonPrice>,
    /// What the dates had when the season was added.
    seating: Option<SeatingHash>,
    /// Whether a buyer gets the share of a returned date back, whatever the other dates cost alone.
    #[serde(default)]
    pub(crate) prorated_returns: bool,
}
stored_as!(Terms, String, to_json, from_json);

impl Terms {
    pub(crate) async fn new(
        app: &App,
        shows: &[Show],
        prices: Vec<SeasonPrice>,
        prorated_returns: bool,
    ) -> Result<Self> {
        let mut dates = Vec::new();
        for show in shows {
            let base = BaseFares::load(app, show, show.terms.legs(None)?).await?;
            let fare = |price: &SeasonPrice| {
                let zone = show.terms.zones.iter().find(|zone| zone.name == price.zone);
                zone.map_or(0, |zone| base.weight(zone))
            };
            dates.push(ShowRef {
                id: show.id.clone(),
                incarnation: show.terms.published_incarnation,
                fares: prices.iter().map(fare).collect(),
                renamed: first_names(show),
            });
        }
        let seating = shows.first().and_then(|show| show.terms.seating);
        Ok(Self { dates, prices, seating, prorated_returns })
    }
}

/// A show's id is derived from that of its trip, which a later trip can have too.
#[derive(Serialize, Deserialize)]
pub(crate) struct ShowRef {
    id: String,
    /// The show's `published_incarnation`.
    incarnation: Option<u64>,
    /// Its base fare for each of the season's prices, when the season was added. It outlasts the
    /// show. Empty in older rows, whose dates have equal weights.
    #[serde(default)]
    fares: Vec<i64>,
    /// The first name of each zone that had been renamed when the season was added.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    renamed: BTreeMap<String, String>,
}

impl ShowRef {
    /// Whether the zone with this name was another one when the season was added.
    fn has_replaced(&self, show: &Show, zone: &String) -> bool {
        let first = show.terms.former_names(zone).last().unwrap_or(zone);
        show.terms.zone_names().any(|it| it == zone)
            && self.renamed.get(zone).unwrap_or(zone) != first
    }
}

fn first_names(show: &Show) -> BTreeMap<String, String> {
    let first = |zone: &String| Some((zone.clone(), show.terms.former_names(zone).last()?.clone()));
    show.terms.zone_names().filter_map(first).collect()
}

/// Why the remaining dates cannot be sold together.
#[derive(Serialize, ToSchema)]
#[schema(as = SeasonPause)]
pub(crate) struct Pause {
    reason: String,
    /// The dates that cause it.
    show_ids: Vec<String>,
}

/// What a season depends on in the layout of a date.
struct DateLayout<'a> {
    show_id: &'a str,
    seating: Option<SeatingHash>,
    /// Those that are for sale.
    zones: Vec<&'a str>,
}

impl<'a> DateLayout<'a> {
    fn of_show(show: &'a Show) -> Self {
        let zones = show.terms.zones.iter().map(|zone| zone.name.as_str()).collect();
        Self { show_id: &show.id, seating: show.terms.seating, zones }
    }

    fn new(show: &'a Show, layout: &'a pb::Layout) -> Self {
        let names = layout.zones.iter().map(|it| it.name.as_str());
        let offer = show.terms.offer();
        let zones = names.filter(|zone| !pricing::is_off_sale(&offer.prices, zone)).collect();
        Self { show_id: &show.id, seating: Some(SeatingHash::of_layout(layout)), zones }
    }
}

/// The price of one place in a zone, in minor units.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SeasonPrice {
    pub(crate) zone: String,
    pub(crate) amount: u32,
}

/// A date that is on sale, with its position among all dates of the season.
type Listed = (usize, Arc<Show>);

/// One date of a season ticket.
#[derive(Clone)]
pub(crate) struct SeasonDate {
    pub(crate) season: Arc<Season>,
    /// The date's share of the season's price.
    pub(crate) fares: Fares,
}

impl Season {
    pub(crate) async fn get(store: &Store, id: &str) -> Result<Arc<Self>> {
        let found = sql!("SELECT * FROM seasons WHERE id = $1", id).optional(&store.reader).await?;
        found.map(Arc::new).ok_or_else(|| Error::not_found("season"))
    }

    /// Its name in the cluster.
    pub(crate) fn name(&self) -> String {
        format!("{}season-{}", tenant::trip_prefix(&self.tenant_id), self.id)
    }

    /// The price at this index of its prices, without the shares of the dates that are off sale.
    pub(crate) fn remaining_price(&self, config: &Config, index: usize, dates: &[Listed]) -> i64 {
        let Terms { dates: all, prices, .. } = &self.terms;
        let weights =
            Vec::from_iter(all.iter().map(|it| it.fares.get(index).copied().unwrap_or(0)));
        let chargeable = Chargeable::or_any(config, &self.currency);
        let shares = chargeable.shares(prices[index].amount.into(), &weights);
        dates.iter().map(|&(position, _)| shares[position]).sum()
    }

    /// Shares the price of the remaining `dates` among them. `singles` has what the same places
    /// cost on each date alone.
    pub(crate) fn share(
        self: &Arc<Self>,
        config: &Config,
        dates: &[Listed],
        mut singles: Vec<Fares>,
    ) -> Result<Vec<SeasonDate>> {
        // All passengers of a season ticket are adults, so a zone has one price on a date.
        let mut weights = HashMap::<String, Vec<i64>>::new();
        for (date, fares) in singles.iter().enumerate() {
            for fare in &fares.0 {
                let zone = weights.entry(fare.zone.clone());
                zone.or_insert_with(|| vec![0; dates.len()])[date] = fare.price;
            }
        }
        let chargeable = Chargeable::or_any(config, &self.currency);
        for (zone, weights) in weights {
            let Some(index) = self.terms.prices.iter().position(|it| it.zone == zone) else {
                return Err(Code::CONFLICT.error(format!("the season has no price for {zone}")));
            };
            let shares = chargeable.shares(self.remaining_price(config, index, dates), &weights);
            for (fares, share) in singles.iter_mut().zip(shares) {
                for fare in fares.0.iter_mut().filter(|fare| fare.zone == zone) {
                    fare.single_price = (!self.terms.prorated_returns).then_some(fare.price);
                    fare.price = share;
                }
            }
        }
        Ok(singles.into_iter().map(|fares| SeasonDate { season: self.clone(), fares }).collect())
    }

    /// The dates that are still on sale.
    pub(crate) async fn remaining(&self, app: &App) -> Result<Vec<Listed>> {
        let mut dates = Vec::new();
        for (position, date) in self.terms.dates.iter().enumerate() {
            let show = match app.shows.get(&date.id).await {
                // Retention has deleted it.
                Err(error) if error.code == Code::NOT_FOUND => continue,
                show => show?,
            };
            let is_same_trip = show.terms.published_incarnation == date.incarnation;
            if is_same_trip && show.sells_from(0) && show.terms.currency == self.currency {
                dates.push((position, show));
            }
        }
        Ok(dates)
    }

    /// Like [`Self::remaining`], but fails unless they can be sold together.
    pub(crate) async fn on_sale(&self, app: &App) -> Result<Vec<Listed>> {
        let remaining = self.remaining(app).await?;
        let Some(Pause { reason, .. }) = self.pause(&remaining) else { return Ok(remaining) };
        let message = format!("the season is not on sale at present: {reason}");
        Err(Code::from(pb::Code::NotSupported).error(message))
    }

    /// Lasts until the dates that cause it get their layout back, or go off sale.
    pub(crate) fn pause(&self, remaining: &[Listed]) -> Option<Pause> {
        let dates = Vec::from_iter(remaining.iter().map(|(_, show)| DateLayout::of_show(show)));
        self.pause_with(&dates).or_else(|| self.pause_for_traded_names(remaining))
    }

    fn pause_for_traded_names(&self, remaining: &[Listed]) -> Option<Pause> {
        self.terms.prices.iter().find_map(|SeasonPrice { zone, .. }| {
            let is_affected = |(at, show): &&Listed| self.terms.dates[*at].has_replaced(show, zone);
            let show_ids =
                Vec::from_iter(remaining.iter().filter(is_affected).map(|it| it.1.id.clone()));
            let reason = format!("its price for {zone} is for another zone, which had that name");
            (!show_ids.is_empty()).then_some(Pause { reason, show_ids })
        })
    }

    fn pause_with(&self, dates: &[DateLayout<'_>]) -> Option<Pause> {
        let first = dates.first()?;
        let usual = dates.iter().find(|it| it.seating == self.terms.seating).unwrap_or(first);
        let others = dates.iter().filter(|it| it.seating != usual.seating);
        let show_ids = Vec::from_iter(others.map(|it| it.show_id.to_owned()));
        if !show_ids.is_empty() {
            let reason = "its dates have different seats or zones".to_owned();
            return Some(Pause { reason, show_ids });
        }
        let is_priced = |zone: &str| self.terms.prices.iter().any(|price| price.zone == zone);
        let is_for_sale = |zone: &str| dates.iter().all(|date| date.zones.contains(&zone));
        let zone = first.zones.iter().find(|&&zone| !is_priced(zone) && is_for_sale(zone))?;
        let show_ids = dates.iter().map(|it| it.show_id.to_owned()).collect();
        Some(Pause { reason: format!("it has no price for the zone {zone}"), show_ids })
    }

    /// Runs a call about these of its trips. Defines the season again if the cluster lacks it, as
    /// after a restore, or lacks a date that was off sale at that time.
    pub(crate) async fn call<'a, T, F>(
        &self,
        app: &'a App,
        trips: &[TripId],
        call: impl Fn(&'a Client) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T, client_sdk::Error>>,
    {
        match app.cluster.call_on_all(trips, &call).await {
            Err(error) if is_outdated(&error) => self.define(app, trips).await?,
            result => return result,
        }
        app.cluster.call_on_all(trips, &call).await
    }

    /// The cluster refuses trips whose seats or zones differ.
    pub(crate) async fn define(&self, app: &App, trips: &[TripId]) -> Result<()> {
        let name = self.name();
        app.cluster.call_on_all(trips, |client| client.set_season(&name, trips)).await
    }
}

/// Changes when the names of one of the dates do. `None` if one of them has no id.
pub(crate) fn names_id(dates: &[Listed]) -> Option<NamesId> {
    let ids = BTreeSet::from_iter(dates.iter().map(|(_, show)| show.terms.if_names()));
    match ids.first()? {
        &only if only == 0 || ids.len() == 1 => NamesId::from_wire(only),
        _ => NamesId::from_wire(xxhash_rust::xxh3::xxh3_64(to_json(&ids).as_bytes())),
    }
}

/// A season sells a zone only while all of its remaining dates do.
pub(crate) fn is_for_sale(dates: &[Listed], zone: &str) -> bool {
    dates.iter().all(|(_, show)| show.terms.ensure_for_sale(zone).is_ok())
}

/// Whether the cluster's copy of a season is missing, or lacks one of the trips.
fn is_outdated(error: &Error) -> bool {
    let field = error.details.get("field").and_then(|field| field.as_str());
    error.is(pb::Code::UnknownSeason) || field == Some("trip_ids")
}

/// The seasons of the show that could not be sold if it had this layout.
#[base::boxed]
pub async fn paused_seasons(
    app: &App,
    show: &Show,
    layout: &pb::Layout,
) -> Result<Vec<PausedSeason>> {
    let select = "SELECT * FROM seasons WHERE tenant_id = $1 ORDER BY listed_until, id";
    let mut seasons: Vec<Season> = sql!(select, show.tenant_id).all(&app.store.reader).await?;
    seasons.retain(|season| season.terms.dates.iter().any(|date| date.id == show.id));
    let mut paused = Vec::new();
    for season in seasons {
        let remaining = season.remaining(app).await?;
        let mut dates = Vec::from_iter(remaining.iter().map(|(_, it)| DateLayout::of_show(it)));
        let Some(position) = dates.iter().position(|it| it.show_id == show.id) else { continue };
        dates[position] = DateLayout::new(show, layout);
        if let Some(Pause { reason, .. }) = season.pause_with(&dates) {
            paused.push(PausedSeason {
                id: season.id.clone(),
                title: season.title.clone(),
                reason,
            });
        }
    }
    Ok(paused)
}
