//! A change of one stop as JSON.

use base::error::{Error, Result};
use base::time::Time;
use base::validate;
use client_sdk::pb;
use serde::Deserialize;
use utoipa::ToSchema;

use super::present;

/// Changes one stop. Absent fields keep their value, and null removes a time or the platform.
///
/// An expected time carries on to the later stops. One in the future also says that the trip has
/// not left this stop.
#[derive(Clone, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = TripStopPatch, example = json!({"stop": "Riverside", "platform": "4"}))]
pub struct StopPatch {
    /// Its id, station or name. If the trip calls there twice, also give `index`.
    stop: Option<String>,
    /// From 0. Without `stop`, it needs `if_names` once an update has changed the indexes.
    index: Option<u32>,
    #[serde(deserialize_with = "present")]
    #[schema(value_type = Option<Time>)]
    arrival: Option<Option<Time>>,
    #[serde(deserialize_with = "present")]
    #[schema(value_type = Option<Time>)]
    departure: Option<Option<Time>>,
    #[serde(deserialize_with = "present")]
    #[schema(value_type = Option<Time>)]
    expected_arrival: Option<Option<Time>>,
    #[serde(deserialize_with = "present")]
    #[schema(value_type = Option<Time>)]
    expected_departure: Option<Option<Time>>,
    #[serde(deserialize_with = "present")]
    #[schema(value_type = Option<String>)]
    platform: Option<Option<String>>,
    no_boarding: Option<bool>,
    no_alighting: Option<bool>,
}

impl StopPatch {
    pub fn to_wire(&self) -> Result<pb::StopPatch> {
        let stop = self.stop.clone().unwrap_or_default();
        if stop.is_empty() && self.index.is_none() {
            return Err(Error::invalid("stop_patches", "give each patch a stop or an index"));
        }
        let platform = |text: Option<String>| {
            validate::line("stop_patches.platform", &text.unwrap_or_default(), 0..=128)
        };
        Ok(pb::StopPatch {
            stop,
            index: self.index,
            arrival_ms: self.arrival.map(Time::to_wire),
            departure_ms: self.departure.map(Time::to_wire),
            expected_arrival_ms: self.expected_arrival.map(Time::to_wire),
            expected_departure_ms: self.expected_departure.map(Time::to_wire),
            platform: self.platform.clone().map(platform).transpose()?,
            no_boarding: self.no_boarding,
            no_alighting: self.no_alighting,
        })
    }
}
