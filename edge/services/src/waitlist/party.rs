//! What a buyer waits for.

use base::store::columns::{from_json, stored_as, to_json};
use client_sdk::NameMapping;
use client_sdk::ids::Legs;
use gateway::inventory::views::Stop;
use sales::catalog::names::NamesId;
use sales::catalog::shows::Show;
use sales::pricing::Passenger;
use serde::{Deserialize, Serialize};

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Party {
    #[serde(flatten)]
    pub(super) stops: Stops,
    /// `None` for any numbered seats.
    pub(super) zone: Option<String>,
    pub(super) adjacent: bool,
    pub(super) passengers: Vec<Passenger>,
    /// What its stops and its zone refer to. Absent in older rows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) names_id: Option<NamesId>,
}
stored_as!(Party, String, to_json, from_json);

/// Where the party boards and alights.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Stops {
    from_stop: u16,
    to_stop: u16,
    pub(super) origin: String,
    pub(super) destination: String,
    origin_id: Option<String>,
    destination_id: Option<String>,
}

impl Party {
    /// Its `names_id`, if the show has had an update since.
    pub(super) fn outdated_names(&self, show: &Show) -> Option<NamesId> {
        self.names_id.filter(|own| show.terms.names_id.is_some_and(|present| present != *own))
    }

    /// With the show's names. `None` if the `mapping` has lost its zone or one of its stops.
    pub(super) fn translated(&self, show: &Show, mapping: &NameMapping) -> Option<Self> {
        let legs = mapping.legs(Legs::new(self.stops.from_stop, self.stops.to_stop).ok()?)?;
        let zone = match &self.zone {
            Some(zone) => Some(mapping.zone(zone)?.to_owned()),
            None => None,
        };
        let stops = Stops::new(show, legs);
        let names_id = show.terms.names_id;
        Some(Self { stops, zone, names_id, ..self.clone() })
    }

    /// Whether `newer` repeats this request. The stops may have been moved or renamed in between.
    pub(super) fn is_repeated_by(&self, newer: &Self, show: &Show) -> bool {
        let old = &self.stops;
        let new = &newer.stops;
        let legs = old.legs(show).or(Legs::new(old.from_stop, old.to_stop).ok());
        legs == new.legs(show)
            && (&self.zone, self.adjacent) == (&newer.zone, newer.adjacent)
            && self.passengers == newer.passengers
    }
}

impl Stops {
    /// The show must have these legs.
    pub(super) fn new(show: &Show, legs: Legs) -> Self {
        let [from, to] = [legs.from(), legs.to()].map(|at| &show.terms.stops[usize::from(at)]);
        Self {
            from_stop: legs.from(),
            to_stop: legs.to(),
            origin: from.name.clone(),
            destination: to.name.clone(),
            origin_id: from.id.clone(),
            destination_id: to.id.clone(),
        }
    }

    /// The legs on the show's present route, if it still has both stops.
    pub(super) fn legs(&self, show: &Show) -> Option<Legs> {
        let stops = &show.terms.stops;
        let find = |index: u16, name: &str, id: Option<&String>| {
            let fits =
                |stop: &Stop| id.zip(stop.id.as_ref()).map_or(stop.name == name, |(a, b)| a == b);
            let unmoved = stops.get(usize::from(index)).is_some_and(fits).then_some(index);
            unmoved.or_else(|| stops.iter().position(fits).map(|index| index as u16))
        };
        let from = find(self.from_stop, &self.origin, self.origin_id.as_ref())?;
        Legs::new(from, find(self.to_stop, &self.destination, self.destination_id.as_ref())?).ok()
    }
}
