//! Sale rules used by every hold and confirm, copied into the state to avoid cache misses.

use std::sync::Arc;

use proto::ids::{Legs, Timestamp};

use crate::seat_map::model::{LatePolicy, Layout, Open};

/// Sale terms copied from [`Open`].
#[derive(Clone, PartialEq)]
pub(crate) struct Terms {
    /// The seats and zones.
    pub(crate) layout: Arc<Layout>,
    /// See [`Open::names_id`], which reads the name of every stop.
    pub(crate) names_id: u64,
    /// Start of the sale, inclusive.
    pub(crate) sale_opens_at: Timestamp,
    /// End of the sale, exclusive; `Timestamp::MAX` if unset.
    pub(crate) sale_closes_at: Timestamp,
    /// Minimum, default and maximum hold TTL, in milliseconds.
    pub(crate) ttl_min_ms: u64,
    pub(crate) ttl_default_ms: u64,
    pub(crate) ttl_max_ms: u64,
    /// Maximum seats per hold.
    pub(crate) max_seats_per_hold: u32,
    /// Maximum seats per buyer; 0 means unlimited.
    pub(crate) max_seats_per_buyer: u32,
    /// How many legs the trip has.
    pub(crate) leg_count: u16,
    /// Whether every stop allows boarding and alighting, the common case.
    pub(crate) serves_all_stops: bool,
    /// Default policy for confirming an expired hold.
    pub(crate) late: LatePolicy,
}

impl Terms {
    /// The terms of a trip.
    pub(crate) fn of(open: &Open) -> Self {
        let rules = &open.rules;
        Self {
            layout: Arc::clone(&open.layout),
            names_id: open.names_id(),
            sale_opens_at: rules.sale_opens_at.unwrap_or_default(),
            sale_closes_at: rules.sale_closes_at.unwrap_or(Timestamp::MAX),
            ttl_min_ms: rules.ttl_min_ms,
            ttl_default_ms: rules.ttl_default_ms,
            ttl_max_ms: rules.ttl_max_ms,
            max_seats_per_hold: rules.max_seats_per_hold,
            max_seats_per_buyer: rules.max_seats_per_buyer,
            leg_count: open.leg_count(),
            serves_all_stops: open.stops.iter().all(|stop| stop.boarding && stop.alighting),
            late: rules.late,
        }
    }

    /// The legs from the first stop to the last.
    pub(crate) fn whole(&self) -> Legs {
        Legs::new(0, self.leg_count).expect("a checked trip has at least two stops")
    }
}
