//! Decides which of an operator's commands a restore undoes, by following the trip's definition,
//! channels and classes since its backup.
//!
//! 1. Each other pair of layout and stops gets a number, its *basis*. A booking's places refer to
//!    the basis under which they were chosen.
//! 2. Each deletion, and each update that changes anything, is undone.
//! 3. An update that returns to the settings of the backup clears that list.
//! 4. Undoing an update together with another command needs consent.
//!
//! # Example
//! The title is corrected, and then a wrong coach is assigned, in which Bob buys 3C. His seat has
//! basis 1. The restore undoes both updates, so it needs consent.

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

    fn has_stops_of(&self, other: &Self) -> bool {
        self.open.stops == other.open.stops && self.details.stops == other.details.stops
    }

    /// A trip with this definition and nothing else.
    pub(super) fn to_map(&self, like: &SeatMap) -> SeatMap {
        let mut map = SeatMap::empty(Arc::clone(&self.open), like.opened_by);
        map.policy = self.policy;
        map.trip_details = Arc::clone(&self.details);
        map.configure(ClusterVersion::LATEST.into());
        map
    }

    fn updated(&self, new: &NewDefinition) -> Self {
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

/// The settings that a trip has had.
#[derive(Debug)]
pub(super) struct Timeline {
    /// Those of the backup, and then one for each other pair of layout and stops.
    bases: Vec<Settings>,
    basis: usize,
    current: Settings,
    /// The commands since the trip last had the settings of the backup.
    undone: Vec<(Timestamp, Undone)>,
}

/// A command of an operator that the restore undoes.
#[derive(Debug)]
enum Undone {
    Deletion,
    /// With the names of the parts that it changed.
    Update(Vec<&'static str>),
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
        self.undone.push((at, Undone::Deletion));
    }

    /// Follows an update that was made at a time, or an opening.
    pub(super) fn redefine(&mut self, new: &NewDefinition, updated_at: Option<Timestamp>) {
        let next = self.current.updated(new);
        let parts = self.current.differences(&next);
        let has_same_places =
            |base: &Settings| base.open.layout == next.open.layout && base.has_stops_of(&next);
        if let Some(known) = self.bases.iter().position(has_same_places) {
            self.basis = known;
        } else {
            self.basis = self.bases.len();
            self.bases.push(next.clone());
        }
        self.current = next;

        // An opening follows a deletion, which is listed already.
        let Some(at) = updated_at else { return };
        if self.is_as_in_backup() {
            self.undone.clear();
        } else if !parts.is_empty() {
            self.undone.push((at, Undone::Update(parts)));
        }
    }

    /// A note for each command that the restore undoes.
    pub(super) fn notes(&self) -> impl Iterator<Item = PlanNote> {
        // One command is the mistake. If there are more, some update was probably wanted.
        let are_several = self.undone.len() > 1;
        self.undone.iter().map(move |(at, command)| match command {
            Undone::Deletion => {
                PlanNote { at: Some(*at), text: "undoes the deletion".to_owned(), is_loss: false }
            }
            Undone::Update(parts) => PlanNote {
                at: Some(*at),
                text: format!("undoes the update of the {}", parts.join(", ")),
                is_loss: are_several,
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
