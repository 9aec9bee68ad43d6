//! The text of a ticket's QR code: a JWT signed with Ed25519. It names no person.

use base::error::{Code, Error, Result};
use base::time::Time;
use jsonwebtoken::jwk::JwkSet;
use jsonwebtoken::{Algorithm, DecodingKey, Validation};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::validity::INVALID_TICKET;
use crate::orders::period::Period;

/// More than a QR code can hold.
pub(super) const MAX_CODE_BYTES: usize = 4096;

/// Longer stop names are cut in the code, to keep it easy to scan.
const MAX_NAME_CHARS: usize = 32;

/// The names are short because every byte makes the QR code denser.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claims {
    /// The booking.
    pub id: String,
    /// The ticket's number within the booking, from 1.
    pub n: u32,
    pub trip: String,
    pub from: String,
    pub to: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seat: Option<String>,
    /// The seat's label, for scanners that are offline.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The passenger type.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fare: Option<String>,
    /// The size of the group, on a ticket for more than one person.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<u32>,
    /// Departure and expiry in Unix seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dep: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exp: Option<i64>,
    /// The start of the ride if that is not `dep`, and its end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub beg: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub end: Option<i64>,
    /// The origin's offset from UTC in seconds, which gives the ticket's date.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub off: Option<i32>,
    /// The version of a code that has replaced another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub v: Option<i64>,
}

fn cut(name: &str) -> String {
    name.chars().take(MAX_NAME_CHARS).collect()
}

impl Claims {
    /// What is signed.
    pub(super) fn shortened(&self) -> Self {
        Self { from: cut(&self.from), to: cut(&self.to), ..self.clone() }
    }

    /// Whether this scanned code says something else than a new one for `present` would. Codes of
    /// earlier releases cut the zone's name, and have none if the booking has several zones. A seat
    /// that has only gained or lost its label is the same.
    pub(crate) fn differs_from(self, present: &Self) -> bool {
        let is_cut = |zone: &String| present.zone.as_ref().is_some_and(|now| cut(now) == *zone);
        let zone = self.zone.filter(|zone| !is_cut(zone)).or(present.zone.clone());
        let label = present.label.clone().map(|now| self.label.unwrap_or(now));
        // These are not printed.
        let Self { beg, end, off, v, .. } = *present;
        Self { zone, label, beg, end, off, v, ..self } != present.shortened()
    }

    /// The ride's times when the code was issued.
    pub(super) fn period(&self, grace_s: u32) -> Period {
        let period = Period {
            starts_at: self.beg.or(self.dep).map(Time::from_unix_s),
            ends_at: self.end.map(Time::from_unix_s),
            expires_at: self.exp.map(Time::from_unix_s),
            utc_offset_s: self.off,
        };
        if self.off.is_some() {
            return period;
        }
        // A code of an earlier release has only its expiry, which counts from the arrival.
        let ends_at = period.expires_at.map(|expiry| expiry.minus_s(grace_s));
        Period { ends_at, ..period }.with_allowance(ends_at > period.starts_at)
    }

    /// Checks the signature only: online, the booking's present state decides the rest.
    pub(super) fn verify(scanned: &str, keys: &JwkSet) -> Result<Self> {
        let not_a_ticket = || INVALID_TICKET.error("this is not a ticket's code");
        let code = scanned.trim_start_matches('\u{feff}').trim();
        // The prefix is zbarimg's.
        let code = code.strip_prefix("QR-Code:").unwrap_or(code);
        if code.len() > MAX_CODE_BYTES {
            return Err(not_a_ticket());
        }
        let kid = jsonwebtoken::decode_header(code).ok().and_then(|header| header.kid);
        let key = keys.find(&kid.ok_or_else(not_a_ticket)?).ok_or_else(|| {
            INVALID_TICKET.error("the code's key is unknown: another shop's, revoked, or newer")
        })?;
        let mut rules = Validation::new(Algorithm::EdDSA);
        rules.required_spec_claims.clear();
        rules.validate_exp = false;
        DecodingKey::from_jwk(key)
            .and_then(|key| jsonwebtoken::decode::<Self>(code, &key, &rules))
            .map(|token| token.claims)
            .map_err(|_| INVALID_TICKET.error("the code's signature is wrong"))
    }
}

/// What one code admits to.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Ticket {
    /// `BOOKING.NUMBER`. It stays the same when the seat or the times change.
    pub id: String,
    /// The booking's id.
    pub booking_id: String,
    /// The trip's id.
    pub trip_id: String,
    /// The boarding stop.
    pub origin: String,
    /// The alighting stop.
    pub destination: String,
    /// Absent for general admission.
    pub seat: Option<String>,
    /// What to show for `seat`, such as "Stalls, row C, seat 12". Absent if it has no label.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seat_label: Option<String>,
    /// Absent on a group's ticket for several zones.
    pub zone: Option<String>,
    /// The passenger type, such as `child`. Absent on a group's ticket.
    pub passenger: Option<String>,
    /// The number of persons.
    pub admits: u32,
    /// Absent if the trip has no times.
    pub departs_at: Option<Time>,
    /// When the ticket stops being accepted.
    pub expires_at: Option<Time>,
}

impl From<Claims> for Ticket {
    fn from(claims: Claims) -> Self {
        Self {
            id: format!("{}.{}", claims.id, claims.n),
            booking_id: claims.id,
            trip_id: claims.trip,
            origin: claims.from,
            destination: claims.to,
            seat: claims.seat,
            seat_label: claims.label,
            zone: claims.zone,
            passenger: claims.fare,
            admits: claims.group.unwrap_or(1),
            departs_at: claims.dep.map(Time::from_unix_s),
            expires_at: claims.exp.map(Time::from_unix_s),
        }
    }
}

impl Ticket {
    pub(super) fn refusal(&self, code: Code, message: &str) -> Error {
        code.error(message).detail("ticket", json!(self))
    }
}
