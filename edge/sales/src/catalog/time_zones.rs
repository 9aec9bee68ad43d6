//! The local time zones of a trip's stops. The cluster stores only instants.

use std::collections::BTreeMap;

use base::error::{Error, Result};
use base::store::sql;
use base::tenant;
use client_sdk::ids::TripId;
use client_sdk::pb;
use gateway::inventory::views::Stop;
use identity::orgs::Org;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use crate::app::App;

/// IANA names. A stop has that of its id, or else of its name, or else the default.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TimeZones {
    /// `None` means the shop's zone.
    pub default: Option<String>,
    /// By stop name.
    pub stops: BTreeMap<String, String>,
    /// By stop id, because two places can have the same name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ids: BTreeMap<String, String>,
}

/// What a GTFS import stores in a trip's `source_key`, as far as it matters here.
#[derive(Deserialize)]
struct ImportKey {
    /// Tells the key of an import from one that another program has written.
    #[serde(rename = "route")]
    _route: u64,
    /// Absent if the stops are in several zones, or an earlier release has imported the trip.
    zone: Option<String>,
}

impl TimeZones {
    pub fn all(zone: &str) -> Self {
        Self { default: Some(zone.to_owned()), ..Self::default() }
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The zone of a trip that is published without one: its feed's, the shop's or its
    /// organisation's. Fails if the trip has times, and none of these is known.
    pub(super) async fn find(app: &App, id: &TripId, trip: &pb::GetTripResponse) -> Result<Self> {
        if let Ok(key) = serde_json::from_str::<ImportKey>(&trip.source_key) {
            // A feed can be from any country, so the shop's zone says nothing about it.
            let reason = "is required, because the import has stored no single time zone for \
                this trip; give one such as Europe/Berlin";
            let zone = key.zone.ok_or_else(|| Error::invalid("time_zone", reason))?;
            return Ok(Self::all(&name(&parse("time_zone", &zone)?)));
        }
        if app.config.has_time_zone() {
            return Ok(Self::default());
        }
        let select = sql!("SELECT * FROM organisations WHERE id = $1", tenant::of_trip(id));
        let org: Option<Org> = select.optional(&app.store.reader).await?;
        if let Some(org) = org.filter(|org| org.has_time_zone) {
            return Ok(Self::all(&org.time_zone));
        }
        if trip.stops.iter().all(|stop| stop.arrival_ms == 0 && stop.departure_ms == 0) {
            return Ok(Self::default());
        }
        let reason = "is required, because the shop has none; give one such as Europe/Berlin, or \
            set edge.time_zone";
        Err(Error::invalid("time_zone", reason))
    }

    /// Keeps only what these stops need. A stop that is added later gets the default, or else the
    /// zone of the first stop.
    pub(super) fn of_stops(&self, stops: &[Stop]) -> Self {
        let first = stops.first().and_then(|stop| self.name_of(stop));
        let mut own = Self { default: self.default.as_ref().or(first).cloned(), ..Self::default() };
        for stop in stops {
            if let Some(zone) = self.name_of(stop) {
                let of_name = own.stops.entry(stop.name.clone()).or_insert_with(|| zone.clone());
                if of_name != zone
                    && let Some(id) = &stop.id
                {
                    own.ids.insert(id.clone(), zone.clone());
                }
            }
        }
        own.stops.retain(|_, zone| Some(&*zone) != own.default.as_ref());
        own
    }

    pub(super) fn get(&self, stop: &Stop) -> Option<TimeZone> {
        time_zones::get(self.name_of(stop)?).ok()
    }

    fn name_of(&self, stop: &Stop) -> Option<&String> {
        let by_id = stop.id.as_ref().and_then(|id| self.ids.get(id));
        by_id.or_else(|| self.stops.get(&stop.name)).or(self.default.as_ref())
    }
}

/// The name of the zone that a request gives in `field`, or else of the organisation's.
pub fn chosen(app: &App, org: &Org, field: &str, given: Option<&str>) -> Result<String> {
    if let Some(given) = given {
        return Ok(name(&parse(field, given)?));
    }
    let reason = "is required, because the organisation has no time zone; give one such as \
        Europe/Berlin, or choose it in the organisation's settings";
    org.default_time_zone(&app.config)?.ok_or_else(|| Error::invalid(field, reason))
}

pub fn parse(field: &str, name: &str) -> Result<TimeZone> {
    let zone = time_zones::get(name.trim()).ok().filter(|zone| zone.iana_name().is_some());
    zone.ok_or_else(|| Error::invalid(field, "must be a time zone such as Europe/Berlin"))
}

pub fn name(zone: &TimeZone) -> String {
    zone.iana_name().unwrap_or("UTC").to_owned()
}
