//! The code and coordinates of a stop, which outlast its id and name.

use crate::digits;

/// Coordinates are rounded to about 11 metres.
const STEPS_PER_DEGREE: f64 = 10_000.0;
pub(crate) const METRES_PER_STEP: f64 = 11.12;

const CODE_BITS: u32 = 17;
const LONGITUDE_BITS: u32 = 22;

/// Trips store it, so its hash, units and encoding must not change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Location {
    /// A hash of the `stop_code`, or 0.
    pub(crate) code: u32,
    /// Steps from the South Pole, or 0 without coordinates.
    pub(crate) latitude: u32,
    /// Steps from 180° west.
    longitude: u32,
}

impl Location {
    pub(crate) const ENCODED_BYTES: usize = 10;

    /// Unreadable coordinates and the placeholder 0 count as absent.
    pub(crate) fn new(code: &str, latitude: &str, longitude: &str) -> Self {
        let steps = |text: &str, max: f64| {
            let degrees: f64 = text.replace(',', ".").parse().ok()?;
            (degrees != 0.0 && degrees.abs() <= max)
                .then(|| ((degrees + max) * STEPS_PER_DEGREE).round() as u32)
        };
        let (latitude, longitude) =
            steps(latitude, 90.0).zip(steps(longitude, 180.0)).unwrap_or_default();
        Self { code: Self::hash_code(code), latitude, longitude }
    }

    /// Ignores leading zeros, which spreadsheets remove.
    pub(crate) fn hash_code(code: &str) -> u32 {
        match code.trim_start_matches('0') {
            "" => 0,
            code => (client_sdk::source_tag(code) >> (64 - CODE_BITS)).max(1) as u32,
        }
    }

    /// An approximation for short distances. `None` unless both have coordinates.
    pub(crate) fn metres_to(self, other: Self) -> Option<f64> {
        let degrees = f64::from(self.latitude) / STEPS_PER_DEGREE - 90.0;
        let north = f64::from(self.latitude.abs_diff(other.latitude));
        let east = f64::from(self.longitude.abs_diff(other.longitude)) * degrees.to_radians().cos();
        (self.latitude != 0 && other.latitude != 0).then(|| north.hypot(east) * METRES_PER_STEP)
    }

    pub(crate) fn encode(self) -> impl Iterator<Item = char> {
        let position = (u64::from(self.latitude) << LONGITUDE_BITS) | u64::from(self.longitude);
        let bits = (position << CODE_BITS) | u64::from(self.code);
        digits::encode(bits, Self::ENCODED_BYTES)
    }

    pub(crate) fn decode(text: &[u8; Self::ENCODED_BYTES]) -> Option<Self> {
        let bits = digits::decode(text)?;
        Some(Self {
            code: (bits % (1 << CODE_BITS)) as u32,
            latitude: (bits >> (CODE_BITS + LONGITUDE_BITS)) as u32,
            longitude: ((bits >> CODE_BITS) % (1 << LONGITUDE_BITS)) as u32,
        })
    }
}
