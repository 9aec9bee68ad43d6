//! Output form of a trip's stops.

use client_sdk::pb;
use serde::Serialize;

use crate::base::output::{optional, table, table_text};
use crate::base::value::{non_zero, unix_ms_text};

#[derive(Debug, Serialize)]
pub(crate) struct StopView {
    stop: String,
    arrival_ms: Option<u64>,
    departure_ms: Option<u64>,
    expected_arrival_ms: Option<u64>,
    expected_departure_ms: Option<u64>,
    id: String,
    station: String,
    platform: String,
    no_boarding: bool,
    no_alighting: bool,
}

impl From<&pb::Stop> for StopView {
    fn from(stop: &pb::Stop) -> Self {
        Self {
            stop: stop.name.clone(),
            arrival_ms: non_zero(stop.arrival_ms),
            departure_ms: non_zero(stop.departure_ms),
            expected_arrival_ms: non_zero(stop.expected_arrival_ms),
            expected_departure_ms: non_zero(stop.expected_departure_ms),
            id: stop.id.clone(),
            station: stop.station.clone(),
            platform: stop.platform.clone(),
            no_boarding: stop.no_boarding,
            no_alighting: stop.no_alighting,
        }
    }
}

impl StopView {
    fn times(&self) -> [String; 2] {
        [
            (self.arrival_ms, self.expected_arrival_ms),
            (self.departure_ms, self.expected_departure_ms),
        ]
        .map(|(planned, expected)| {
            let expected = expected.map(|ms| format!(" (expected {})", unix_ms_text(ms)));
            optional(planned.map(unix_ms_text)) + &optional(expected)
        })
    }

    fn details(&self) -> [String; 3] {
        [&self.platform, &self.id, &self.station].map(String::clone)
    }
}

/// The names of the stops, with those marked that the trip does not serve in the usual way.
pub(crate) fn route_text(stops: &[StopView]) -> String {
    let names = stops.iter().enumerate().map(|(index, stop)| {
        let lacks_boarding = stop.no_boarding && index + 1 < stops.len();
        let lacks_alighting = stop.no_alighting && index > 0;
        let note = match (lacks_boarding, lacks_alighting) {
            (true, true) => " (closed)",
            (true, false) => " (no boarding)",
            (false, true) => " (no alighting)",
            (false, false) => "",
        };
        format!("{}{note}", stop.stop)
    });
    Vec::from_iter(names).join(" → ")
}

/// Renders a table, unless the stops have only names.
pub(crate) fn text(stops: &[StopView]) -> Option<String> {
    let has_details = stops.iter().flat_map(StopView::details).any(|text| !text.is_empty());
    let mut table = if has_details {
        table(["STOP", "NAME", "ARRIVAL", "DEPARTURE", "PLATFORM", "ID", "STATION"])
    } else {
        stops.iter().flat_map(StopView::times).find(|text| !text.is_empty())?;
        table(["STOP", "NAME", "ARRIVAL", "DEPARTURE"])
    };
    for (index, stop) in stops.iter().enumerate() {
        let cells = [index.to_string(), stop.stop.clone()].into_iter().chain(stop.times());
        table.add_row(cells.chain(stop.details().into_iter().filter(|_| has_details)));
    }
    Some(table_text(&table))
}
