//! Decides which of an operator's commands a restore undoes, by following the trip's definition,
//! channels and classes since its backup.
//!
//! 1. Each other layout and list of stops, with its [`Origins`], gets a number: its *basis*. A
//!    booking's places refer to the basis under which they were chosen.
//! 2. Each deletion and cancellation of the trip is undone. So is each update that changes or moves
//!    anything, and each opening by hand with another definition.
//! 3. Only a restore clears that list. Swapping back by hand does not bring bookings back.
//! 4. Undoing more than one command needs consent.
//!
//! # Example
//! The title is corrected, and then a wrong coach is assigned, in which Bob buys 3C. His seat has
//! basis 1. The restore undoes both updates, so it needs consent.

use std::sync::OnceLock;

use proto::ids::Timestamp;

use super::origins::{Origins, Transition};
use super::rearrange::update_to;
use super::report::PlanNote;
use super::settings::Settings;
use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::model::{Layout, NewDefinition};
use crate::seat_map::state::SeatMap;

/// The settings that a trip has had.
#[derive(Debug)]
pub(super) struct Timeline {
    /// That of the backup, and then each other one.
    bases: Vec<Basis>,
    basis: usize,
    current: Settings,
    /// The commands since the backup, or since a restore has undone the earlier ones.
    undone: Vec<(Timestamp, Undone)>,
}

/// A layout and stops, and how they relate to those of the backup.
#[derive(Debug)]
struct Basis {
    settings: Settings,
    origins: Origins,
    /// A trip with these settings, once one is needed.
    map: OnceLock<SeatMap>,
}

/// A command of an operator that the restore undoes.
#[derive(Debug)]
enum Undone {
    Deletion,
    /// The deletion of a damaged trip.
    Discard,
    Cancellation,
    /// With the names of the parts in which the new trip differs from the backup.
    Opening(Vec<&'static str>),
    /// With the names of the parts that it changed.
    Update(Vec<&'static str>),
}

impl Basis {
    fn new(settings: Settings, origins: Origins) -> Self {
        Self { settings, origins, map: OnceLock::new() }
    }
}

impl Timeline {
    pub(super) fn new(backup: &SeatMap) -> Self {
        let current = Settings::of(backup);
        let first = Basis::new(current.clone(), Origins::of_backup(&backup.open));
        Self { bases: vec![first], basis: 0, current, undone: Vec::new() }
    }

    /// The number of the layout and stops that the trip has now.
    pub(super) fn basis(&self) -> usize {
        self.basis
    }

    pub(super) fn current(&self) -> &Settings {
        &self.current
    }

    /// Basis 0 is the backup.
    pub(super) fn get(&self, basis: usize) -> &Settings {
        &self.bases[basis].settings
    }

    /// A trip with the definition of a basis, and nothing else.
    pub(super) fn map(&self, basis: usize, backup: &SeatMap) -> &SeatMap {
        self.bases[basis].map.get_or_init(|| self.get(basis).to_map(backup))
    }

    pub(super) fn origins(&self, basis: usize) -> &Origins {
        &self.bases[basis].origins
    }

    /// The layout of each basis but the backup's.
    pub(super) fn later_layouts(&self) -> impl Iterator<Item = &Layout> {
        self.bases[1..].iter().map(|basis| &*basis.settings.open.layout)
    }

    /// The origins of each basis but the backup's.
    pub(super) fn later_origins(&self) -> impl Iterator<Item = &Origins> {
        self.bases[1..].iter().map(|basis| &basis.origins)
    }

    /// Whether it can sell places or rides that the backup does not have.
    pub(super) fn has_other_places(&self) -> bool {
        let [now, then] = [&self.current.open, &self.get(0).open];
        let [names, old_names] = [now, then].map(|it| it.stops.iter().map(|stop| &stop.name));
        now.layout != then.layout || names.ne(old_names)
    }

    pub(super) fn is_as_in_backup(&self) -> bool {
        self.current.differences(self.get(0)).is_empty()
    }

    pub(super) fn delete(&mut self, at: Timestamp) {
        self.current.channels.clear();
        self.undone.push((at, Undone::Deletion));
    }

    pub(super) fn discard(&mut self, at: Timestamp) {
        self.current.channels.clear();
        self.undone.push((at, Undone::Discard));
    }

    pub(super) fn cancel(&mut self, at: Timestamp) {
        self.undone.push((at, Undone::Cancellation));
    }

    /// Follows an opening. That of a restore has no time, because it is not to be undone.
    pub(super) fn open(&mut self, new: &NewDefinition, at: Option<Timestamp>, backup: &SeatMap) {
        self.jump_to(self.current.updated(new), backup);
        let mut parts = self.get(0).differences(&self.current);
        // These have ended with the deletion, which is listed already.
        parts.retain(|part| !["channels", "classes"].contains(part));
        if let Some(at) = at
            && !parts.is_empty()
        {
            self.undone.push((at, Undone::Opening(parts)));
        }
    }

    /// Follows an update. `moves_records` says whether it has moved or ended any.
    pub(super) fn update(&mut self, new: &NewDefinition, at: Timestamp, moves_records: bool) {
        let next = self.current.updated(new);
        let mut parts = self.current.differences(&next);
        if parts.is_empty() && moves_records {
            parts.push("bookings");
        }
        if !parts.is_empty() {
            self.undone.push((at, Undone::Update(parts)));
        }

        let backup = self.get(0);
        // An operator's mapping for a merged zone does not make that zone a merged one again.
        let is_restored = new.restored_from.is_some() && next.has_places_of(backup);
        let origins = if is_restored {
            self.origins(0).clone()
        } else {
            let update =
                Transition { backup, old: &self.current, new: &next, mapping: &new.mapping };
            self.origins(self.basis).after(update)
        };
        self.enter(next, origins);
    }

    /// Takes settings that no known update leads to. Without a mapping to reverse, new places are
    /// related to the backup as a swap would relate them.
    pub(super) fn jump_to(&mut self, next: Settings, backup: &SeatMap) {
        let known = self.bases.iter().find(|basis| basis.settings.has_places_of(&next));
        let origins = known.map_or_else(|| self.matched(&next, backup), |it| it.origins.clone());
        self.enter(next, origins);
    }

    fn matched(&self, new: &Settings, map: &SeatMap) -> Origins {
        let backup = self.get(0);
        let swap = update_to(&backup.open, &new.open, new.policy, &new.details);
        // The new trip was valid when it was opened, so this fails only for a damaged change.
        let swap = Redefinition::new(&backup.to_map(map), &swap);
        let mapping = &swap.map(|it| it.mapping()).unwrap_or_default();
        self.origins(0).after(Transition { backup, old: backup, new, mapping })
    }

    fn enter(&mut self, next: Settings, origins: Origins) {
        let is_same = |it: &Basis| it.settings.has_places_of(&next) && it.origins == origins;
        if let Some(known) = self.bases.iter().position(is_same) {
            self.basis = known;
        } else {
            self.basis = self.bases.len();
            self.bases.push(Basis::new(next.clone(), origins));
        }
        self.current = next;
    }

    /// A restore has undone the commands so far.
    pub(super) fn forget_commands(&mut self) {
        self.undone.clear();
    }

    /// A note for each command that the restore undoes.
    pub(super) fn notes(&self) -> impl Iterator<Item = PlanNote> {
        // One command is the mistake. If there are more, one of them was probably wanted.
        let are_several = self.undone.len() > 1;
        self.undone.iter().map(move |(at, command)| {
            let command = match command {
                Undone::Deletion => "deletion".to_owned(),
                Undone::Discard => "loss of the damaged trip".to_owned(),
                Undone::Cancellation => "cancellation of the trip".to_owned(),
                Undone::Opening(parts) => format!("opening that changed the {}", parts.join(", ")),
                Undone::Update(parts) => format!("update of the {}", parts.join(", ")),
            };
            PlanNote { at: Some(*at), text: format!("undoes the {command}"), is_loss: are_several }
        })
    }
}
