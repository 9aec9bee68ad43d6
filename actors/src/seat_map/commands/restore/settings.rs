//! Follows a trip's definition, channels and classes since its backup.

use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::{Legs, Timestamp};

use super::report::PlanNote;
use crate::seat_map::model::{
    Channel, ClusterVersion, FareClass, NewDefinition, Open, TripDetails, TripPolicy,
};
use crate::seat_map::state::SeatMap;

/// All that a restore takes from the backup, apart from records and the waitlist.
#[derive(Clone, Debug)]
pub(super) struct Settings {
    pub(super) open: Arc<Open>,
    policy: TripPolicy,
    /// Without the times of retimings.
    pub(super) details: Arc<TripDetails>,
    channels: BTreeMap<String, Channel>,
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
        let (own, open) = (&self.open, &other.open);
        let parts = [
            ("layout", own.layout != open.layout),
            ("stops", own.stops != open.stops || self.details.stops != other.details.stops),
            ("title", own.title != open.title),
            ("rules", own.rules != open.rules || self.policy != other.policy),
            ("source", self.details.source_key != other.details.source_key),
            ("channels", self.channels != other.channels),
            ("classes", self.classes != other.classes),
        ];
        parts.into_iter().filter(|(_, differs)| *differs).map(|(name, _)| name).collect()
    }

    /// A trip with this definition and nothing else.
    pub(super) fn to_map(&self, like: &SeatMap) -> SeatMap {
        let mut map = SeatMap::empty(Arc::clone(&self.open), like.opened_by);
        (map.policy, map.trip_details) = (self.policy, Arc::clone(&self.details));
        map.configure(ClusterVersion::LATEST.into());
        map
    }

    fn updated(&self, new: &NewDefinition) -> Self {
        let NewDefinition { title, stops, rules, layout, .. } = new.clone();
        let layout = layout.unwrap_or_else(|| Arc::clone(&self.open.layout));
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

/// The settings that a trip has had.
#[derive(Debug)]
pub(super) struct Timeline {
    /// Those of the backup, and then one for each other pair of layout and stops.
    bases: Vec<Settings>,
    basis: usize,
    current: Settings,
    /// The commands since the trip last had the settings of the backup. A deletion has no parts.
    undone: Vec<(Timestamp, Vec<&'static str>)>,
}

impl Timeline {
    pub(super) fn new(backup: &SeatMap) -> Self {
        let current = Settings::of(backup);
        Self { bases: vec![current.clone()], basis: 0, current, undone: Vec::new() }
    }

    /// The number of the layout and stops that the trip has now.
    pub(super) fn basis(&self) -> usize {
        self.basis
    }

    /// Basis 0 is the backup.
    pub(super) fn get(&self, basis: usize) -> &Settings {
        &self.bases[basis]
    }

    /// Whether it can sell places or rides that the backup does not have.
    pub(super) fn has_other_places(&self) -> bool {
        let [now, then] = [&self.current.open, &self.bases[0].open];
        let [names, old_names] = [now, then].map(|it| it.stops.iter().map(|stop| &stop.name));
        now.layout != then.layout || names.ne(old_names)
    }

    pub(super) fn is_as_in_backup(&self) -> bool {
        self.current.differences(&self.bases[0]).is_empty()
    }

    pub(super) fn delete(&mut self, at: Timestamp) {
        self.current.channels.clear();
        self.undone.push((at, Vec::new()));
    }

    /// Follows an update that was made at a time, or an opening.
    pub(super) fn redefine(&mut self, new: &NewDefinition, updated_at: Option<Timestamp>) {
        let next = self.current.updated(new);
        let parts = self.current.differences(&next);
        let is_alike = |base: &Settings| {
            !base.differences(&next).iter().any(|part| matches!(*part, "layout" | "stops"))
        };
        self.basis = self.bases.iter().position(is_alike).unwrap_or(self.bases.len());
        if self.basis == self.bases.len() {
            self.bases.push(next.clone());
        }
        self.current = next;
        match updated_at {
            Some(_) if self.is_as_in_backup() => self.undone.clear(),
            Some(at) if !parts.is_empty() => self.undone.push((at, parts)),
            _ => {}
        }
    }

    /// One command is the mistake. If there are more, some update was probably wanted.
    pub(super) fn notes(&self) -> impl Iterator<Item = PlanNote> {
        self.undone.iter().map(|(at, parts)| PlanNote {
            at: Some(*at),
            is_loss: !parts.is_empty() && self.undone.len() > 1,
            text: match parts.is_empty() {
                true => "undoes the deletion".to_owned(),
                false => format!("undoes the update of the {}", parts.join(", ")),
            },
        })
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
