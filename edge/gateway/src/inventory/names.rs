//! The id of what a trip's seat names, zone names and stop indexes mean, and the route that
//! translates the names of an earlier one.

use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroU64;
use std::str::FromStr;

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Data, Path};
use client_sdk::ids::{Legs, TripId};
use client_sdk::pb;
use identity::auth::Reader;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::definition::zone_names;
use crate::app::{App, Routes};

const DIGITS: usize = 16;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(map_trip_names))
}

/// Identifies what a trip's seat names, zone names and stop indexes mean, in 16 hex digits.
/// A request with `if_names` fails with `NAMES_CHANGED` unless the trip still has that id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ToSchema)]
#[schema(value_type = String)]
pub struct NamesId(NonZeroU64);

impl NamesId {
    /// `None` for 0, which is no id.
    pub fn from_wire(id: u64) -> Option<Self> {
        NonZeroU64::new(id).map(Self)
    }

    pub fn to_wire(id: Option<Self>) -> u64 {
        id.map_or(0, |id| id.0.get())
    }

    /// Fails if an id is `required`, and the `present` one is another.
    pub fn check(required: Option<Self>, present: Option<Self>) -> Result<()> {
        if required.is_none() || required == present { Ok(()) } else { Err(names_changed()) }
    }

    /// For a request with stop indexes, on a trip that may have given them to other stops.
    /// The cluster has this rule too, but the edge gives every command the present id.
    pub fn require_for_indexes(seen: Option<Self>, trip_reuses_indexes: bool) -> Result<()> {
        if seen.is_none() && trip_reuses_indexes {
            return Err(Code::from(pb::Code::NamesChanged).error(
                "the trip's stops have changed, so an index alone is ambiguous; read the trip, and \
                send its names_id with the request",
            ));
        }
        Ok(())
    }
}

pub(crate) fn names_changed() -> Error {
    Code::from(pb::Code::NamesChanged)
        .error("the trip's seats, zones or stops have changed since it was read")
}

impl fmt::Display for NamesId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:0DIGITS$x}", self.0)
    }
}

impl FromStr for NamesId {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let is_hex = text.len() == DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let id = u64::from_str_radix(text, 16).ok().filter(|_| is_hex).and_then(Self::from_wire);
        let message = "expected the names_id of a trip, which has 16 hex digits";
        id.ok_or_else(|| Code::VALIDATION_ERROR.error(message))
    }
}

impl Serialize for NamesId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for NamesId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

/// Where the stops and zones of an earlier `names_id` are now. Seats are not mapped.
#[derive(Clone, Default, Serialize, ToSchema)]
pub(crate) struct NameMapping {
    /// The present id.
    pub(crate) names_id: Option<NamesId>,
    /// The present index of each old stop, or null if it was removed.
    pub(crate) stops: Vec<Option<u16>>,
    /// The present name of each old zone that still exists. Merged zones have the same one.
    pub(crate) zones: BTreeMap<String, String>,
}

impl NameMapping {
    /// Fails with `NAMES_CHANGED` if the trip has never had the id.
    pub(crate) async fn read(app: &App, trip: &TripId, since: NamesId) -> Result<Self> {
        let mapping =
            app.cluster.call(trip, |client| client.map_names(trip, since.0.get())).await?;
        let pb::MapNamesResponse { names_id, stops, zones } = mapping.into();
        Ok(Self {
            names_id: NamesId::from_wire(names_id),
            stops: stops.into_iter().map(|index| index.try_into().ok()).collect(),
            zones: zone_names(zones),
        })
    }

    /// The same ride, if the trip still calls at both its stops in that order.
    pub(crate) fn legs(&self, legs: Legs) -> Option<Legs> {
        let stop = |index: u16| *self.stops.get(usize::from(index))?;
        Legs::new(stop(legs.from())?, stop(legs.to())?).ok()
    }
}

/// Translate the stops and zones of an earlier `names_id`, as the trip's updates mapped them
#[utoipa::path(get, path = "/api/v1/trips/{trip}/names/{names_id}",
    security(("api_key" = ["read"])), responses((status = 200, body = Data<NameMapping>)))]
async fn map_trip_names(
    State(app): State<App>,
    _: Reader,
    Path((trip, names_id)): Path<(String, String)>,
) -> Result<Data<NameMapping>> {
    Ok(NameMapping::read(&app, &trip.parse()?, names_id.parse()?).await?.into())
}
