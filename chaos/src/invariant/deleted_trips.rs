//! A deleted trip stays deleted until it is opened again, and no other trip goes missing.

use super::{Invariant, Observation, Subject};

pub(super) struct DeletedTrips;

impl Invariant for DeletedTrips {
    fn name(&self) -> &'static str {
        "deleted_trips"
    }

    fn demands(&self) -> &'static str {
        "a trip exists exactly from its opening to its deletion"
    }

    fn subject(&self) -> Subject {
        Subject::Trip
    }

    fn unit(&self) -> &'static str {
        Observation::LOOKUPS
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        match *observation {
            Observation::NotFound { trip, floor, opened_at: Some(opened_at) }
                if opened_at <= floor =>
            {
                Err(format!("trip {trip} was not found, but has existed since {opened_at}"))
            }
            Observation::Listed { node, trips, logged } if trips != logged => {
                Err(format!("node {node} has trips {trips:?}, but the log has {logged:?}"))
            }
            _ => Ok(()),
        }
    }
}
