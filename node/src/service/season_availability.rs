//! Reads what a seller can hold on the trips of a season.

use std::collections::HashSet;

use futures::future::join_all;
use proto::pb::{self, Code, GetAvailabilityResponse as Availability, Problem};

use super::parts::Leaders;
use crate::wire::shared_places::{SharedPlaces, layout_key};
use crate::wire::{at_trip, layout_hashes};

/// Checks that the trips exist, and that each has the layout of one that is `present` in the season,
/// or else of the first. A vehicle swap thus does not prevent later changes of the season.
pub(super) async fn check_layouts(
    leaders: &Leaders,
    trips: &[String],
    present: &[String],
) -> Result<(), Problem> {
    let hashes =
        Vec::from_iter(read_layouts(leaders, trips, &[]).await?.iter().map(layout_hashes::of_trip));
    let mut models = Vec::from_iter((0..trips.len()).filter(|&at| present.contains(&trips[at])));
    if models.is_empty() {
        // A trip without labels would agree with two that differ.
        models.push(hashes.iter().position(|layout| layout.labels != 0).unwrap_or(0));
    }
    match hashes
        .iter()
        .position(|&own| !models.iter().any(|&at| layout_hashes::agree(hashes[at], own)))
    {
        Some(other) => {
            let has_same_names = hashes[models[0]].names == hashes[other].names;
            let model = &trips[models[0]];
            let other = &trips[other];
            let mut why = format!("trips {model} and {other} have different seats or zones");
            if has_same_names {
                why += ": a seat name has another section, row or number on each";
            }
            Err(at_trip(other, Problem::new(Code::NotSupported, why)))
        }
        None => Ok(()),
    }
}

/// Reads the layout hashes and names id of each trip, and the labels of some seats.
pub(super) async fn read_layouts(
    leaders: &Leaders,
    trips: &[String],
    seats: &[String],
) -> Result<Vec<Availability>, Problem> {
    let read = |trip: &String| pb::GetAvailabilityRequest {
        trip_id: trip.clone(),
        layout_only: true,
        labels_of: seats.to_vec(),
        ..Default::default()
    };
    let mut reads = Vec::new();
    for trip in trips {
        reads.push(leaders.availability(read(trip)));
    }
    let results = join_all(reads).await.into_iter().zip(trips);
    results.map(|(found, trip)| found.map_err(|why| at_trip(trip, why))).collect()
}

/// Reads what [`SharedPlaces`] needs to choose seats for a seller.
pub(super) async fn read_places(
    leaders: &Leaders,
    trips: &[String],
    seller: pb::Seller,
) -> Result<Vec<Availability>, Problem> {
    let reader = Reader { leaders, seller, names: false };
    let mut all = reader.each(trips).await.into_iter().collect::<Result<Vec<_>, _>>()?;
    reader.add_layouts(trips, &mut all).await?;
    Ok(all)
}

pub(super) async fn count(
    leaders: &Leaders,
    trips: Vec<String>,
    asked: pb::GetSeasonRequest,
) -> Result<pb::GetSeasonResponse, Problem> {
    let pb::GetSeasonRequest { channel, entitlements, fare_class, cheapest_class, .. } = asked;
    let seller =
        pb::Seller { channel, entitlements, fare_class, cheapest_class, override_rules: false };
    let reader = Reader { leaders, seller, names: asked.seats };
    let only_on_sale = asked.trip_ids.is_empty();
    let mut counted_trip_ids = Vec::new();
    let mut counted = Vec::new();
    for (found, trip) in reader.each(&trips).await.into_iter().zip(trips) {
        match found {
            Ok(found) if only_on_sale && found.closed => {}
            Err(why) if only_on_sale && why.code() == Code::TripNotFound => {}
            found => {
                counted.push(found?);
                counted_trip_ids.push(trip);
            }
        }
    }
    reader.add_layouts(&counted_trip_ids, &mut counted).await?;
    let (zones, seats) = SharedPlaces::new(&counted).map(|it| it.free_places()).unwrap_or_default();
    let free_seats = if asked.seats { seats } else { Vec::new() };
    let names_id = counted.first().map_or(0, |first| first.names_id);
    Ok(pb::GetSeasonResponse { season: None, counted_trip_ids, zones, free_seats, names_id })
}

struct Reader<'a> {
    leaders: &'a Leaders,
    seller: pb::Seller,
    /// Whether seat names are needed even if all trips have one layout.
    names: bool,
}

impl Reader<'_> {
    /// A layout is large, so only the first trip sends it.
    async fn each(&self, trips: &[String]) -> Vec<Result<Availability, Problem>> {
        let mut reads = Vec::new();
        for (index, trip) in trips.iter().enumerate() {
            reads.push(self.read(trip, index == 0, index == 0 && self.names));
        }
        join_all(reads).await
    }

    /// Reads the first trip of each layout again, if it lacks what [`SharedPlaces`] needs.
    async fn add_layouts(&self, trips: &[String], all: &mut [Availability]) -> Result<(), Problem> {
        let mut layouts: HashSet<_> = all.iter().map(layout_key).collect();
        let names = self.names || layouts.len() > 1;
        for (trip, one) in trips.iter().zip(all) {
            let key = layout_key(one);
            let has_seats = !one.unavailable.is_empty();
            let is_missing = one.seat_zones.is_empty() || names && one.seat_names.is_empty();
            if layouts.remove(&key) && has_seats && is_missing {
                *one = self.read(trip, true, names).await?;
            }
            if layout_key(one) != key {
                let why = "the layout changed while it was read";
                return Err(at_trip(trip, Problem::new(Code::Unavailable, why)));
            }
        }
        Ok(())
    }

    async fn read(
        &self,
        trip: &str,
        seat_zones: bool,
        seat_names: bool,
    ) -> Result<Availability, Problem> {
        let channel = self.seller.channel.clone();
        let seller = Some(self.seller.clone());
        let request = pb::GetAvailabilityRequest {
            trip_id: trip.into(),
            channel,
            seller,
            seat_zones,
            seat_names,
            ..Default::default()
        };
        self.leaders.availability(request).await.map_err(|why| at_trip(trip, why))
    }
}
