//! Finds duplicates whose original is not a departure of this import.
//!
//! 1. A new departure repeats a trip with another id prefix if they have the same title, and leave
//!    the first stop and reach the last one at the same times.
//! 2. A closed duplicate stays closed while its original is on sale under another prefix. It also
//!    does while an original that has left the feed still has bookings, which sit in its seats.
//!
//! For example, a feed is imported with the prefix `a-`, and again with `b-`. The second import
//! opens its trips closed. Once `a-17@2030-06-03` is cancelled, a sync resumes `b-17@2030-06-03`.

use std::collections::{HashMap, HashSet};

use client_sdk::ids::TripId;
use client_sdk::pb::{self, Code};
use client_sdk::{Error, TripView};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use super::closures::Cause;
use super::departure::label;
use super::repeats::{Repeat, Repeats};
use super::survey::Target;
use super::{Importer, MAX_TRIPS_IN_FLIGHT};
use crate::TripInstance;
use crate::names::split_key;

/// The title, and the name and time of both ends.
type Signature = (u64, [(u64, u64); 2]);

/// The keys of the new departures that start at one stop.
type Starts = HashMap<Signature, Vec<String>>;

impl Importer<'_> {
    /// Adds to the `repeats` within the feed.
    pub(super) async fn add_copies(&self, repeats: &mut Repeats) -> Result<(), Error> {
        let has_duplicates = self.survey.trips.iter().any(|trip| trip.marks.has(Cause::Duplicate));
        if !has_duplicates && !self.survey.has_other_trips {
            return Ok(());
        }
        let mut by_first_stop = HashMap::<String, Starts>::new();
        let mut closed = Vec::new();
        for (index, instance) in self.import.instances(self.survey.margin).enumerate() {
            if repeats.contains_key(&instance.trip_key) {
                continue;
            }
            match self.survey.target(self.import, index, &instance) {
                Some(Target::Existing(trip)) if !trip.cancelled => {
                    let original = trip.closed.iter().find_map(Repeat::original);
                    closed.extend(original.map(|original| (instance.trip_key, original)));
                }
                Some(Target::Existing(_) | Target::New { .. }) if self.survey.has_other_trips => {
                    let Some((stop, signature)) = signature(&instance) else { continue };
                    let starts = by_first_stop.entry(stop).or_default();
                    starts.entry(signature).or_default().push(instance.trip_key);
                }
                _ => {}
            }
        }
        let own: HashSet<_> = self.survey.trips.iter().map(|trip| trip.id.as_str()).collect();
        let mut searches = Vec::new();
        for (stop, starts) in &by_first_stop {
            searches.push(self.search(stop, starts, &own));
        }
        let mut searches = stream::iter(searches).buffer_unordered(MAX_TRIPS_IN_FLIGHT);
        while let Some(found) = searches.try_next().await? {
            repeats.extend(found);
        }

        let unmatched = self.survey.unmatched(self.import).into_iter();
        let unmatched = unmatched.map(|at| &self.survey.trips[at]);
        let still_sold: HashSet<_> = unmatched
            .filter(|trip| !trip.cancelled && trip.has_sales)
            .map(|trip| trip.id.as_str())
            .collect();
        let mut checks = Vec::new();
        for (key, original) in closed {
            if still_sold.contains(original) {
                repeats.insert(key, Repeat::whole(original.to_owned()));
            } else if !own.contains(original) {
                checks.push(self.repeat_if_live(key, original));
            }
        }
        let mut checks = stream::iter(checks).buffer_unordered(MAX_TRIPS_IN_FLIGHT);
        while let Some(found) = checks.try_next().await? {
            repeats.extend(found);
        }
        Ok(())
    }

    /// The departures of `starts` that an imported trip sells which is not one of `own`.
    async fn search(
        &self,
        stop: &str,
        starts: &Starts,
        own: &HashSet<&str>,
    ) -> Result<Repeats, Error> {
        let times = Vec::from_iter(starts.keys().map(|(_, [(_, departure_ms), _])| *departure_ms));
        let request = pb::ListDeparturesRequest {
            from_stop: stop.to_owned(),
            after_ms: times.iter().copied().min().unwrap_or_default(),
            before_ms: times.iter().copied().max().unwrap_or_default() + 1,
            prefix: self.import.scope.clone(),
            ..Default::default()
        };
        let mut found = Repeats::new();
        for other in self.client.list_departures(request).await? {
            if own.contains(other.trip_id.as_str()) || split_key(&other.trip_id).is_none() {
                continue;
            }
            let from = (label(&other.from_stop), other.departure_ms);
            let to = (label(&other.to_stop), other.arrival_ms);
            for key in starts.get(&(label(&other.title), [from, to])).into_iter().flatten() {
                found.entry(key.clone()).or_insert_with(|| Repeat::whole(other.trip_id.clone()));
            }
        }
        Ok(found)
    }

    async fn repeat_if_live(
        &self,
        key: String,
        original: &str,
    ) -> Result<Option<(String, Repeat)>, Error> {
        match self.client.trip(&TripId::new(original)?, TripView::default()).await {
            Ok(trip) if trip.cancelled => Ok(None),
            Err(error) if error.code() == Code::TripNotFound => Ok(None),
            // A tenant cannot read an original that an import for the whole cluster has found.
            Err(error) if error.code() != Code::PermissionDenied => Err(error),
            _ => Ok(Some((key, Repeat::whole(original.to_owned())))),
        }
    }
}

/// The first stop at which passengers can board, and the departure as the cluster would list it.
fn signature(departure: &TripInstance) -> Option<(String, Signature)> {
    let first = departure.stops.iter().find(|stop| stop.boarding)?;
    let last = departure.stops.last()?;
    let from = (label(&first.name), u64::try_from(first.departure_ms?).ok()?);
    let to = (label(&last.name), u64::try_from(last.arrival_ms?).ok()?);
    Some((first.name.to_string(), (label(&departure.title), [from, to])))
}
