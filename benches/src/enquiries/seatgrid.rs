//! Enquiries through the SDK.

use std::time::Duration;

use client_sdk::code::meaning;
use client_sdk::ids::{Legs, TripId};
use client_sdk::{Client, Enquiry, Error};
use futures::future::BoxFuture;

use super::{Miss, Ride, Target};

/// Few enough for a node that has to build their summaries first.
const TRIPS_PER_SETUP_CALL: usize = 64;

/// Asks a cluster about rides on these trips.
#[derive(Debug)]
pub struct ClusterEnquiries {
    pub client: Client,
    pub trips: Vec<TripId>,
    /// Zero for linearizable reads.
    pub max_staleness: Duration,
    /// 0 for no party.
    pub party_size: u32,
}

impl Ride {
    pub(super) fn legs(self) -> Legs {
        Legs::new(self.from, self.to).expect("a ride has a leg")
    }
}

impl From<&Error> for Miss {
    fn from(error: &Error) -> Self {
        let code = meaning(error.code()).name;
        if matches!(error, Error::Refused(_)) { Self::Refused(code) } else { Self::Failed(code) }
    }
}

impl Target for ClusterEnquiries {
    fn call(&self, _: usize, rides: Vec<Ride>) -> BoxFuture<'_, Vec<Miss>> {
        let count = rides.len();
        let items = rides.into_iter().map(|ride| {
            Enquiry::new(&self.trips[ride.trip]).legs(ride.legs()).party_size(self.party_size)
        });
        Box::pin(async move {
            match self.client.enquire_stale(items, self.max_staleness).await {
                Ok(all) => all.iter().filter_map(|it| it.as_ref().err()).map(Miss::from).collect(),
                Err(error) => vec![Miss::from(&error); count],
            }
        })
    }
}

/// The trips with their numbers of legs, without those that refuse a ride from end to end. This
/// activates none of them.
pub async fn read_leg_counts(
    client: &Client,
    trips: &[TripId],
) -> Result<(Vec<TripId>, Vec<u16>), Error> {
    let mut found = Vec::new();
    for trips in trips.chunks(TRIPS_PER_SETUP_CALL) {
        let items = Vec::from_iter(trips.iter().map(Enquiry::new));
        for (answer, trip) in client.enquire(items).await?.into_iter().zip(trips) {
            match answer {
                Ok(answer) => found.push((trip.clone(), answer.legs.map_or(1, |it| it.to as u16))),
                Err(Error::Refused(_)) => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(found.into_iter().unzip())
}
