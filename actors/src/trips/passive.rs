//! What stays in memory of a passive trip.

use std::ops::Deref;

use crate::seat_map::{SeatMap, Summary};
use crate::trips::record::Passive;

/// A trip whose bookings are only in its snapshot record.
pub(crate) struct PassiveTrip {
    header: Passive,
    /// Built at passivation. After a restart, the trip's first enquiry builds it.
    pub(crate) summary: Option<Box<Summary>>,
}

impl PassiveTrip {
    pub(crate) fn of(map: &SeatMap) -> Self {
        Self { header: Passive::of(map), summary: Some(Box::new(Summary::of(map))) }
    }
}

impl From<Passive> for PassiveTrip {
    fn from(header: Passive) -> Self {
        Self { header, summary: None }
    }
}

impl Deref for PassiveTrip {
    type Target = Passive;

    fn deref(&self) -> &Passive {
        &self.header
    }
}
