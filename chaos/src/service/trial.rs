//! A script that has run, and what it did.

use client_sdk::ids::TripId;
use serde::Serialize;

use super::comparison::Comparison;
use super::coverage::Outcomes;
use super::journal::Event;
use super::phase::Script;
use super::step::Taken;
use super::traffic::Traffic;

/// The result of a phase.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Fired {
    /// Its name, or `random`.
    pub phase: &'static str,
    /// What it does.
    pub means: &'static str,
    /// The trip of its purchases.
    pub trip: String,
    /// When it began, in milliseconds since the run began.
    pub began_ms: u64,
    /// When it ended.
    pub ended_ms: u64,
    /// Why it proves nothing, if its fault did not strike or its purchase did not complete.
    pub missed: Option<String>,
    /// Whether its fault ended right after the change of the trip, instead of after `fault_ms`.
    pub brief: bool,
    /// The seed that chose its steps, in a random run.
    pub seed: Option<u64>,
    /// Its requests and faults, up to where it stopped. A step that missed says why.
    pub steps: Vec<String>,
    /// The number of purchase requests that it sent.
    pub purchases: usize,
}

/// A script that has run.
pub(super) struct Trial {
    pub(super) script: Script,
    pub(super) taken: Vec<Taken>,
    pub(super) trips: Vec<TripId>,
    pub(super) traffic: Traffic,
    pub(super) fired: Fired,
    /// Its outcomes other than refusals.
    pub(super) met: Outcomes,
    /// Whether a hold was refused because the same purchase already had the seat.
    pub(super) has_collided: bool,
    pub(super) comparison: Comparison,
    /// Set once it has failed a comparison. It is not compared again.
    pub(super) timeline: Option<Vec<Event>>,
    /// Whether the harness stopped waiting before it had a quiet settle period.
    pub(super) is_busy: bool,
}
