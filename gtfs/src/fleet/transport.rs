//! Groups the values of `route_type` by the kind of vehicle.
//!
//! Publishers refine a type, as from 2 to 102 for long-distance trains, and mean the same vehicle.
//! Only a change of the group, as from 2 to 714 for a replacement bus, is a change of vehicle.

use serde::{Deserialize, Serialize};

/// A kind of vehicle. Trips store its name, so that must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Transport {
    Rail,
    Bus,
    Ferry,
    Air,
    Taxi,
}

impl Transport {
    pub(super) const ALL: [Self; 5] = [Self::Rail, Self::Bus, Self::Ferry, Self::Air, Self::Taxi];

    /// Knows the basic and the extended route types.
    pub(crate) fn of(route_type: u32) -> Option<Self> {
        match route_type {
            0..=2 | 5 | 7 | 12 | 100..=199 | 300..=699 | 900..=999 | 1400..=1499 => {
                Some(Self::Rail)
            }
            3 | 11 | 200..=299 | 700..=899 => Some(Self::Bus),
            4 | 1000..=1099 | 1200..=1299 => Some(Self::Ferry),
            1100..=1199 => Some(Self::Air),
            1500..=1599 => Some(Self::Taxi),
            _ => None,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Rail => "rail",
            Self::Bus => "bus",
            Self::Ferry => "ferry",
            Self::Air => "air",
            Self::Taxi => "taxi",
        }
    }
}
