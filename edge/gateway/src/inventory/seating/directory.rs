//! The zone, label and position of each seat of a trip, by its name.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use base::error::Result;
use client_sdk::ids::TripId;
use client_sdk::pb;
use client_sdk::plan::Plan;
use unicode_normalization::{UnicodeNormalization as _, is_nfc};

use super::{MAX_READS, layout_changing, plans};
use crate::app::App;
use crate::inventory::cache::{Audience, CachedTrip, Detail, ReadQuery};

#[derive(Default)]
pub(crate) struct Directory(HashMap<String, Entry>);

#[derive(Clone)]
pub(crate) struct Entry {
    pub(crate) zone: String,
    /// What buyers see, unless that is the name.
    pub(crate) label: Option<String>,
    pub(crate) row: Option<u32>,
    place: u32,
    unit: u32,
}

/// The names id covers the name and the labels of every seat.
fn labels_key(id: &TripId, trip: &pb::GetTripResponse) -> String {
    format!("{id} {} {}", trip.names_id, trip.geometry_id)
}

impl Directory {
    /// The directory, with the read of the seats that it describes.
    #[base::boxed]
    pub(crate) async fn read(
        app: &App,
        id: &TripId,
        query: ReadQuery,
        audience: Audience,
    ) -> Result<(Arc<Self>, Arc<CachedTrip>)> {
        let mut wanted = query;
        for _ in 0..MAX_READS {
            let read = app.trips.get(id, wanted, Detail::Seats, audience).await?;
            if let Some(directory) = plans::directory(app, id, &read).await? {
                return Ok((directory, read));
            }
            wanted = query.with_min_version(u64::MAX);
        }
        Err(layout_changing(id))
    }

    /// A directory in the names of `trip`, and its version. It has all `seats` unless the trip
    /// lacks one. `None` if the trip has other names by now.
    pub(crate) async fn with_seats(
        app: &App,
        id: &TripId,
        trip: &pb::GetTripResponse,
        seats: &[&String],
        min_version: u64,
    ) -> Result<Option<(Arc<Self>, u64)>> {
        let read = |version| {
            Self::read(app, id, ReadQuery::default().with_min_version(version), Audience::Public)
        };
        let (mut directory, mut found) = read(min_version).await?;
        // A cached read is outdated if the layout has just changed.
        if found.trip.names_id != trip.names_id
            || seats.iter().any(|seat| directory.get(seat).is_none())
        {
            (directory, found) = read(u64::MAX).await?;
        }
        Ok((found.trip.names_id == trip.names_id).then_some((directory, found.trip.version)))
    }

    /// For [`Self::labels`]. Reads a trip's seats only for its first labels. A trip without
    /// geometry has none.
    pub(crate) async fn for_labels(app: &App, id: &TripId) -> Result<Arc<Self>> {
        let query = ReadQuery::default();
        let audience = Audience::Gateway;
        let totals = app.trips.get(id, query, Detail::Totals, audience).await?;
        if totals.trip.geometry_id == 0 {
            return Ok(Arc::default());
        }
        let known = app.plans.labels.get(&labels_key(id, &totals.trip)).await;
        if let Some(directory) = known.as_ref().and_then(Weak::upgrade) {
            return Ok(directory);
        }
        let (directory, read) = Self::read(app, id, query, audience).await?;
        app.plans.labels.insert(labels_key(id, &read.trip), Arc::downgrade(&directory)).await;
        Ok(directory)
    }

    pub(super) fn new(trip: &pb::GetTripResponse) -> Self {
        let plan = (trip.geometry_id != 0).then(|| Plan::from_trip(trip));
        let mut entries = HashMap::with_capacity(trip.seats.len());
        for (index, seat) in trip.seats.iter().enumerate() {
            let label = plan.as_ref().map(|plan| plan.seat_text(index));
            let label = label.filter(|label| *label != seat.name);
            let zone = seat.zone.clone();
            let pb::SeatInfo { row, place, unit, .. } = seat;
            let entry = Entry { zone, label, row: *row, place: *place, unit: *unit };
            if !is_nfc(&seat.name) {
                entries.entry(seat.name.nfc().collect()).or_insert_with(|| entry.clone());
            }
            entries.insert(seat.name.clone(), entry);
        }
        Self(entries)
    }

    pub(super) fn seat_count(&self) -> usize {
        self.0.len()
    }

    /// Like the cluster, accepts any Unicode normalization of a name.
    pub(crate) fn get(&self, seat: &str) -> Option<&Entry> {
        self.0.get(seat).or_else(|| self.0.get(&String::from_iter(seat.nfc())))
    }

    pub(crate) fn label(&self, seat: &str) -> Option<String> {
        self.get(seat)?.label.clone()
    }

    /// The seat as buyers see it.
    pub(crate) fn text(&self, seat: &str) -> String {
        self.label(seat).unwrap_or_else(|| seat.to_owned())
    }

    /// The seats as buyers see them, or `None` if none of them has a label.
    pub(crate) fn labels(&self, seats: &[String]) -> Option<Vec<String>> {
        let texts = Vec::from_iter(seats.iter().map(|seat| self.text(seat)));
        (texts != seats).then_some(texts)
    }

    /// Whether the seats are adjacent in one row, or belong to one table or compartment.
    pub(crate) fn are_together(&self, seats: &[String]) -> bool {
        let mut entries = Vec::from_iter(seats.iter().filter_map(|seat| self.get(seat)));
        entries.sort_by_key(|entry| (entry.row, entry.place));
        let pairs = || entries.iter().zip(entries.iter().skip(1));
        pairs().all(|(a, b)| a.row.is_some() && a.row == b.row && a.place + 1 == b.place)
            || pairs().all(|(a, b)| a.unit != 0 && a.unit == b.unit)
    }
}
