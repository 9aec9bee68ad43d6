//! Translates the stops and zones of an earlier definition of a trip.

use proto::ids::{Legs, TripId};
use proto::methods::Method;
use proto::pb;
use proto::pb::inventory_client::InventoryClient;

use crate::client::Client;
use crate::client::unary::Target;
use crate::error::Error;

/// Where the stops and zones of an earlier definition are now. Seats are not mapped: read a hold
/// to get its present seats.
#[derive(Clone, Debug, PartialEq)]
pub struct NameMapping(pb::MapNamesResponse);

impl NameMapping {
    /// The trip's present `names_id`. Send it as `if_names` with the translated names.
    #[must_use]
    pub fn names_id(&self) -> u64 {
        self.0.names_id
    }

    /// The present index of a stop, or `None` if it was removed.
    #[must_use]
    pub fn stop(&self, index: u16) -> Option<u16> {
        u16::try_from(*self.0.stops.get(usize::from(index))?).ok()
    }

    /// The same ride, if the trip still calls at both its stops in that order.
    #[must_use]
    pub fn legs(&self, legs: Legs) -> Option<Legs> {
        Legs::new(self.stop(legs.from())?, self.stop(legs.to())?).ok()
    }

    /// The present name of a zone, or `None` if it is gone. Merged zones have the same one.
    #[must_use]
    pub fn zone(&self, name: &str) -> Option<&str> {
        self.0.zones.iter().find(|zone| zone.old_zone == name).map(|zone| &*zone.new_zone)
    }
}

impl From<NameMapping> for pb::MapNamesResponse {
    fn from(mapping: NameMapping) -> Self {
        mapping.0
    }
}

impl Client {
    /// Follows the updates of a trip since it had this `names_id`.
    ///
    /// # Errors
    /// `NAMES_CHANGED` if the trip has never had that id, as after it was deleted and opened with
    /// another layout.
    pub async fn map_names(&self, trip: &TripId, names_id: u64) -> Result<NameMapping, Error> {
        let send = |target: Target| {
            let request =
                target.request(pb::MapNamesRequest { trip_id: trip.to_string(), names_id });
            async move {
                Ok(InventoryClient::new(target.channel).map_names(request).await?.into_inner())
            }
        };
        self.shared.unary(Method::MapNames, self.shard_of(trip), send).await.map(NameMapping)
    }
}
