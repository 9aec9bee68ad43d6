//! The definition, channels and classes of a trip at one time, as a restore compares them.

use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::{Legs, Timestamp};

use crate::seat_map::model::{
    Channel, ClusterVersion, FareClass, NewDefinition, Open, Route, TripDetails, TripPolicy,
};
use crate::seat_map::state::SeatMap;

/// All that a restore takes from the backup, apart from records and the waitlist.
#[derive(Clone, Debug)]
pub(super) struct Settings {
    pub(super) open: Arc<Open>,
    pub(super) policy: TripPolicy,
    /// Without the times of retimings, the correction and the suspensions.
    pub(super) details: Arc<TripDetails>,
    pub(super) channels: BTreeMap<String, Channel>,
    classes: Vec<FareClass>,
}

impl Settings {
    pub(super) fn of(map: &SeatMap) -> Self {
        let channels = map.channel_specs().into_iter().map(|one| (one.name.clone(), one));
        Self {
            open: Arc::clone(&map.open),
            policy: map.policy,
            details: without_retimings(&map.trip_details),
            channels: channels.collect(),
            classes: map.class_specs(),
        }
    }

    /// The names of the parts in which they differ.
    pub(super) fn differences(&self, other: &Self) -> Vec<&'static str> {
        let own = &self.open;
        let open = &other.open;
        let parts = [
            ("layout", own.layout != open.layout),
            ("stops", !self.has_stops_of(other)),
            ("title", own.title != open.title),
            ("rules", own.rules != open.rules || self.policy != other.policy),
            ("source", self.details.source_key != other.details.source_key),
            ("channels", self.channels != other.channels),
            ("classes", self.classes != other.classes),
        ];
        parts.into_iter().filter(|(_, differs)| *differs).map(|(name, _)| name).collect()
    }

    pub(super) fn route(&self) -> Route<'_> {
        Route { stops: &self.open.stops, details: &self.details }
    }

    pub(super) fn has_places_of(&self, other: &Self) -> bool {
        self.open.layout == other.open.layout && self.has_stops_of(other)
    }

    fn has_stops_of(&self, other: &Self) -> bool {
        self.open.stops == other.open.stops && self.details.stops == other.details.stops
    }

    /// A trip with this definition and nothing else.
    pub(super) fn to_map(&self, like: &SeatMap) -> SeatMap {
        let mut map = SeatMap::empty(Arc::clone(&self.open), like.opened_by);
        map.policy = self.policy;
        map.trip_details = Arc::clone(&self.details);
        map.refresh_route();
        map.configure(ClusterVersion::LATEST.into());
        map
    }

    pub(super) fn updated(&self, new: &NewDefinition) -> Self {
        let NewDefinition { title, stops, rules, layout, .. } = new.clone();
        let layout = layout.unwrap_or_else(|| Arc::clone(&self.open.layout));
        // The feed lists only the channels that change, and a removed one without places.
        let mut channels = self.channels.clone();
        channels.extend(new.channels.iter().map(|one| (one.name.clone(), one.clone())));
        channels.retain(|_, channel| channel.places() > 0);
        Self {
            open: Arc::new(Open { title, stops, layout, rules }),
            policy: new.policy,
            details: without_retimings(&new.details),
            channels,
            classes: new.classes.clone(),
        }
    }
}

/// The planned times at which a ride begins and ends.
pub(super) fn ride_times(open: &Open, legs: Legs) -> [Option<Timestamp>; 2] {
    let [from, to] = [legs.from(), legs.to()].map(|stop| &open.stops[usize::from(stop)]);
    [from.departs_at.or(from.arrives_at), to.arrives_at.or(to.departs_at)]
}

fn without_retimings(details: &TripDetails) -> Arc<TripDetails> {
    Arc::new(TripDetails::new(details.stops.clone(), details.source_key.clone()))
}
