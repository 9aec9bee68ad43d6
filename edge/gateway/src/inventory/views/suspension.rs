//! Why a trip or some of its rides are off sale.

use client_sdk::pb;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Keeps rides off sale until its owner is resumed. Holds and bookings are not affected.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Suspension {
    /// Who has suspended the sale. A trip has one suspension for each owner.
    owner: String,
    reason: String,
    /// Only the rides that board or alight at these stop indexes are off sale. If empty, all are.
    #[serde(default)]
    stops: Vec<u32>,
}

impl From<&pb::Suspension> for Suspension {
    fn from(suspension: &pb::Suspension) -> Self {
        let pb::Suspension { owner, reason, stops } = suspension.clone();
        Self { owner, reason, stops }
    }
}

impl From<Suspension> for pb::Suspension {
    fn from(Suspension { owner, reason, stops }: Suspension) -> Self {
        Self { owner, reason, stops }
    }
}
