//! Carries a token's terms across the updates of its trips.
//!
//! The row keeps the terms as they were written, with each trip's `names_id` at that time. A
//! request translates them with the updates' own mappings. Whatever those leave open is outdated,
//! and is not sold until the token has new terms.

use std::collections::BTreeMap;
use std::sync::Arc;

use base::error::{Code, Error, Result};
use client_sdk::ids::TripId;
use client_sdk::pb;
use futures::future::join_all;

use super::prices::{PickerPrice, ZonePrices};
use super::terms::{PickerTrip, Terms};
use super::tokens::Token;
use crate::app::App;
use crate::inventory::names::{NameMapping, NamesId};
use crate::inventory::seating::layout_changing;

pub(super) const TERMS_OUTDATED: Code = Code::new("TERMS_OUTDATED", 409);

/// The parts of an updated trip that the terms no longer describe.
#[derive(Clone, Default)]
pub(super) struct Outdated {
    /// The trip no longer makes the token's ride.
    pub(super) ride: bool,
    /// By their present names.
    pub(super) zones: Vec<String>,
}

pub(super) fn terms_outdated(trip_id: &str, what: &str) -> Error {
    let message = format!("{trip_id} was updated, and the token needs new terms for {what}");
    TERMS_OUTDATED.error(message).detail("trip_id", trip_id)
}

impl Token {
    /// Translates the terms of all trips. Returns false if `holds`, which were read before this
    /// call, may have other names than the terms now do.
    pub(super) async fn follow_updates(
        &mut self,
        app: &App,
        holds: &[pb::GetHoldResponse],
    ) -> Result<bool> {
        let reads = self.written.trips.iter().map(|trip| translate(app, &self.written, trip));
        let mut is_settled = true;
        for (index, found) in join_all(reads).await.into_iter().enumerate() {
            let before = &self.terms.trips[index];
            // A trip without places that cannot be read must not block the others.
            if holds.iter().any(|hold| hold.trip_id == before.trip_id) {
                is_settled &= match &found {
                    Ok((trip, _)) => trip.names_id == before.names_id,
                    Err(error) if error.status() == 404 => false,
                    Err(error) => return Err(error.clone()),
                };
            }
            self.adopt(app, index, found).await?;
        }
        Ok(is_settled)
    }

    /// Translates the terms of one trip.
    pub(super) async fn follow_trip(&mut self, app: &App, trip_id: &str) -> Result<()> {
        let index = self.written.index_of(trip_id)?;
        let found = translate(app, &self.written, &self.written.trips[index]).await?;
        self.adopt(app, index, Ok(found)).await
    }

    async fn adopt(&mut self, app: &App, index: usize, found: Result<Translated>) -> Result<()> {
        let read = found.map(|(trip, read)| {
            self.terms.trips[index] = trip;
            read
        });
        let PickerTrip { trip_id, names_id, .. } = &self.terms.trips[index];
        self.trips.insert(trip_id.clone(), read);
        // Terms from an earlier release or cluster version get the first id that is seen.
        if self.written.trips[index].names_id.is_none() && names_id.is_some() {
            self.written.trips[index].names_id = *names_id;
            self.save_written(app).await?;
        }
        Ok(())
    }
}

/// A trip's terms in its present names, and the read that has those names.
type Translated = (PickerTrip, Arc<pb::GetTripResponse>);

#[base::boxed]
pub(super) async fn translate(app: &App, terms: &Terms, trip: &PickerTrip) -> Result<Translated> {
    let id: TripId = trip.trip_id.parse()?;
    let mut read = app.trips.current(&id).await?;
    let mut mapping = mapping_to(app, &id, trip.names_id, &read).await?;
    if mapping.is_none() {
        read = app.trips.current(&id).await?;
        mapping = mapping_to(app, &id, trip.names_id, &read).await?;
    }
    let mapping = mapping.ok_or_else(|| layout_changing(&id))?;
    Ok((Translation { terms, old: trip, mapping: &mapping }.apply(&read), read))
}

/// The mapping from the names of `since` to those of `read`, or `None` if the trip was updated
/// again after that read.
pub(super) async fn mapping_to(
    app: &App,
    id: &TripId,
    since: Option<NamesId>,
    read: &pb::GetTripResponse,
) -> Result<Option<NameMapping>> {
    let names_id = NamesId::from_wire(read.names_id);
    let Some(since) = since.filter(|&since| Some(since) != names_id) else {
        let zones = read.zones.iter().map(|it| (it.zone.clone(), it.zone.clone())).collect();
        let stops = (0..).map(Some).take(read.stops.len().max(2)).collect();
        return Ok(Some(NameMapping { names_id, stops, zones }));
    };
    // The trip was restored, or opened again with another layout. None of its names is known.
    let unrelated = NameMapping { names_id, ..NameMapping::default() };
    if names_id.is_none() {
        return Ok(Some(unrelated));
    }
    match NameMapping::read(app, id, since).await {
        Err(error) if error.is(pb::Code::NamesChanged) => Ok(Some(unrelated)),
        found => Ok(Some(found?).filter(|mapping| mapping.names_id == names_id)),
    }
}

struct Translation<'a> {
    terms: &'a Terms,
    old: &'a PickerTrip,
    mapping: &'a NameMapping,
}

impl<'a> Translation<'a> {
    fn apply(&self, read: &pb::GetTripResponse) -> PickerTrip {
        let old = self.old;
        let mut outdated = Outdated::default();
        let mut sources = BTreeMap::<&str, Vec<&str>>::new();
        for (was, is) in &self.mapping.zones {
            sources.entry(is).or_default().push(was);
        }
        let doubts = self.doubts();
        // The present name of each old zone whose terms are carried over.
        let mut renamed = BTreeMap::new();
        for pb::ZoneTotals { zone, .. } in &read.zones {
            match sources.get(zone.as_str()).map(Vec::as_slice) {
                Some([first, merged @ ..]) if self.is_certain(first, merged, doubts) => {
                    renamed.insert(*first, zone);
                }
                // The seats of a new zone can come from any other.
                None if !old.names_zones() => {}
                _ => outdated.zones.push(zone.clone()),
            }
        }
        let rename = |zone: &String| renamed.get(zone.as_str()).map(|&name| name.clone());
        let price = |entry: &PickerPrice| match &entry.zone {
            Some(zone) => Some(PickerPrice { zone: Some(rename(zone)?), ..entry.clone() }),
            None => Some(entry.clone()),
        };
        let ride = old.ride().and_then(|ride| self.mapping.legs(ride));
        outdated.ride = old.ride().is_some() && ride.is_none();
        let prices = Vec::from_iter(old.prices.iter().filter_map(price));
        let not_for_sale = Vec::from_iter(old.not_for_sale.iter().filter_map(rename));
        let mut unpriced = Vec::new();
        if self.terms.has_prices() {
            for pb::ZoneTotals { zone, .. } in &read.zones {
                let is_closed = outdated.zones.contains(zone) || not_for_sale.contains(zone);
                let own = ZonePrices { types: &self.terms.ticket_types, prices: &prices, zone };
                if !is_closed && !own.has_any() {
                    unpriced.push(zone.clone());
                }
            }
        }
        PickerTrip {
            trip_id: old.trip_id.clone(),
            names_id: self.mapping.names_id,
            from_stop: ride.map(|ride| ride.from()),
            to_stop: ride.map(|ride| ride.to()),
            prices,
            not_for_sale,
            outdated,
            unpriced,
        }
    }

    fn doubts(&self) -> Doubts {
        let is_gone = |zone: &String| !self.mapping.zones.contains_key(zone);
        let mut priced = self.old.prices.iter().filter_map(|entry| entry.zone.as_ref());
        Doubts {
            lost_ban: self.old.not_for_sale.iter().any(is_gone),
            lost_price: priced.any(is_gone),
        }
    }

    /// Whether the terms of the old zone `first` are right for all seats that it now has.
    fn is_certain(&self, first: &'a str, merged: &[&'a str], doubts: Doubts) -> bool {
        let is_banned = |zone: &str| self.old.not_for_sale.iter().any(|banned| banned == zone);
        if is_banned(first) {
            return merged.iter().all(|zone| is_banned(zone));
        }
        let prices = self.prices(first);
        let is_doubtful = doubts.lost_ban || (doubts.lost_price && prices.uses_default());
        !is_doubtful
            && merged.iter().all(|zone| !is_banned(zone) && prices.equals(&self.prices(zone)))
    }

    fn prices(&self, zone: &'a str) -> ZonePrices<'a> {
        ZonePrices { types: &self.terms.ticket_types, prices: &self.old.prices, zone }
    }
}

/// Zones of the terms that have no successor. Their seats can now be in any other zone.
#[derive(Clone, Copy)]
struct Doubts {
    lost_ban: bool,
    lost_price: bool,
}
