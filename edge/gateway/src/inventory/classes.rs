//! Fare classes as JSON.

use base::time::Time;
use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

use super::views::non_empty;

/// A limit on the places that are sold at one fare.
#[derive(Serialize, ToSchema)]
pub(super) struct ClassDefinition {
    name: String,
    /// Null if the places of all zones count together.
    zone: Option<String>,
    /// Places per leg. Null for no limit.
    limit: Option<u32>,
    /// The legs that have another limit.
    leg_limits: Vec<ClassLegLimit>,
    /// Lower is cheaper.
    rank: u32,
    /// May also use the unsold places of the zone's cheaper nested classes.
    nested: bool,
    opens_at: Option<Time>,
    closes_at: Option<Time>,
    /// Takes no new holds.
    closed: bool,
    /// The single legs on which it is closed.
    closed_legs: Vec<u32>,
}

#[derive(Serialize, ToSchema)]
struct ClassLegLimit {
    /// Leg n runs from stop n to stop n + 1.
    leg: u32,
    limit: u32,
}

impl From<&pb::FareClass> for ClassDefinition {
    fn from(class: &pb::FareClass) -> Self {
        let leg_limit = |&pb::LegLimit { leg, limit }| ClassLegLimit { leg, limit };
        Self {
            name: class.name.clone(),
            zone: non_empty(&class.zone),
            limit: class.limit,
            leg_limits: class.leg_limits.iter().map(leg_limit).collect(),
            rank: class.rank,
            nested: class.nested,
            opens_at: Time::from_wire(class.opens_at_ms),
            closes_at: Time::from_wire(class.closes_at_ms),
            closed: class.closed,
            closed_legs: class.closed_legs.clone(),
        }
    }
}

/// A fare class and its counts on the requested legs.
#[derive(Serialize, ToSchema)]
pub struct ClassAvailability {
    #[serde(flatten)]
    definition: ClassDefinition,
    /// Places held or booked in the class on the fullest leg.
    used: u32,
    /// Places that can be held in the class; 0 if it is closed or outside its sale window.
    available: u32,
}

impl From<&pb::FareClass> for ClassAvailability {
    fn from(class: &pb::FareClass) -> Self {
        Self { definition: class.into(), used: class.used, available: class.available }
    }
}
