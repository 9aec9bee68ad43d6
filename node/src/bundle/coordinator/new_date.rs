//! A date that is added to a season, and whether a ticket still has a claim to it.

use std::sync::Arc;

use actors::ids::TripId;
use proto::pb::{self, Code, Problem};

use super::part::Part;
use super::view::View;

/// A trip that a season has gained.
#[derive(Clone)]
pub struct NewDate {
    /// The trip.
    pub trip: TripId,
    /// The season, without that trip.
    pub season: Arc<pb::Season>,
    /// The other seasons that share a trip with it, also without the new trip.
    pub overlapping: Arc<[pb::Season]>,
    /// What the trip's names mean, or why no ticket can get places on it.
    pub names: Result<DateNames, Box<Problem>>,
    /// The other dates of the season that still exist, earliest first.
    pub states: Arc<[(String, DateState)]>,
}

/// What the names of a new date meant when it was read.
#[derive(Clone, Copy, Default)]
pub struct DateNames {
    /// `None` skips the comparison with the other dates.
    pub layout: Option<pb::LayoutHashes>,
    /// Its names id; 0 before cluster version 6.
    pub id: u64,
}

/// Whether a date of a season lies ahead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateState {
    /// It does.
    Remaining,
    /// Its sale has closed, or its last time has passed.
    Played,
    /// Its trip was cancelled.
    Cancelled,
}

impl NewDate {
    /// A date about whose names and season nothing further is known.
    pub fn new(trip: TripId, season: pb::Season) -> Self {
        Self {
            trip,
            season: season.into(),
            overlapping: Default::default(),
            names: Ok(DateNames::default()),
            states: Default::default(),
        }
    }

    pub(super) fn known_names(&self) -> Result<DateNames, Problem> {
        self.names.clone().map_err(|why| *why)
    }

    pub(super) fn is_played(&self, part: &Part) -> bool {
        self.states.iter().any(|(trip, it)| *trip == part.hold.trip_id && *it == DateState::Played)
    }

    /// False if the holder has given back every remaining date. Once none remains, the last one
    /// decides. Fails where the operator must decide, so that the ticket is listed.
    pub(super) fn is_claimed(&self, view: &View) -> Result<bool, Problem> {
        let links = view.known_links();
        let booking = |trip: &str| view.part(&TripId::new(trip).ok()?).filter(|it| it.has_places());
        let own = self.states.iter().filter(|(trip, _)| links.trips().any(|own| own == trip));
        let dates = Vec::from_iter(own.map(|(trip, state)| (*state, booking(trip))));
        let with = |wanted| dates.iter().filter(move |(state, _)| *state == wanted);
        let mut deciding = Vec::from_iter(with(DateState::Remaining));
        let has_remaining = !deciding.is_empty();
        if !has_remaining {
            deciding.extend(with(DateState::Played).next_back());
        }
        let kept = Vec::from_iter(deciding.iter().filter_map(|(_, part)| *part));
        if deciding.is_empty() || kept.iter().any(|part| !part.reply.transferred) {
            return Ok(true);
        } else if !kept.is_empty() {
            return Err(all_transferred());
        }
        // The new date may replace a cancelled one, whose booking the holder did not give back.
        let mut later = dates.iter().rev().take_while(|(_, part)| part.is_none());
        if has_remaining && later.all(|(state, _)| *state != DateState::Cancelled) {
            return Ok(false);
        }
        Err(Problem::new(
            Code::HoldCancelled,
            "the ticket's last dates were given back or cancelled",
        ))
    }
}

pub(super) fn all_transferred() -> Problem {
    Problem::new(Code::HoldFenced, "every remaining date of the ticket was transferred")
}
