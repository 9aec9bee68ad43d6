//! Expiring links to a booking's PDF. They need no sign-in, and lead to the present tickets until
//! one of their codes is replaced.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use base::error::{Code, Error, Result};
use base::time::Time;
use client_sdk::ids::HoldId;

use crate::app::App;
use crate::orders::Order;
use crate::orders::bookings::Booking;

const LINK_EXPIRED: Code = Code::new("LINK_EXPIRED", 410);
/// 128 bits in hexadecimal.
const SIGNATURE_CHARS: usize = 32;

pub struct Link {
    pub path: String,
    pub expires_at: Time,
}

/// What a genuine link says.
pub struct Verified {
    pub booking: HoldId,
    pub expires_at: Time,
    pub code_version: i64,
}

impl Link {
    pub fn new(app: &App, booking: HoldId, code_version: i64) -> Self {
        Self::counted_from(app, booking, code_version, Time::now())
    }

    /// For a message, which must still work at the door: its lifetime starts after the ride.
    pub fn for_message(app: &App, order: &Order, booking: &Booking) -> Self {
        let now = Time::now();
        let end = booking.ride.ends_at.or(booking.ride.starts_at);
        let start = end.map_or(now, |end| end.max(now));
        Self::counted_from(app, booking.id, order.code_version_of(booking.id), start)
    }

    fn counted_from(app: &App, booking: HoldId, code_version: i64, start: Time) -> Self {
        let expires = start.plus_s(app.config.tickets.link_ttl_s.get()).unix_s();
        let terms = match code_version {
            0 => expires.to_string(),
            _ => format!("{expires}-{code_version}"),
        };
        let signature = signature(app, &booking.to_string(), &terms);
        // One parameter, because an ampersand is easily mangled in e-mail.
        let path = format!("/api/v1/tickets/{booking}/pdf?token={terms}-{signature}");
        Self { path, expires_at: Time::from_unix_s(expires) }
    }

    pub fn url(&self, app: &App) -> String {
        app.config.public_url() + &self.path
    }
}

/// A forged link reveals nothing about the booking.
pub fn verify(app: &App, booking: &str, token: &str) -> Result<Verified> {
    let unknown = || Error::not_found("ticket");
    let (terms, given) = token.rsplit_once('-').ok_or_else(unknown)?;
    verify_slices_are_equal(signature(app, booking, terms).as_bytes(), given.as_bytes())
        .map_err(|_| unknown())?;
    let (expires, code_version) = terms.split_once('-').unwrap_or((terms, "0"));
    Ok(Verified {
        booking: booking.parse()?,
        expires_at: Time::from_unix_s(expires.parse().map_err(|_| unknown())?),
        code_version: code_version.parse().map_err(|_| unknown())?,
    })
}

pub fn replaced() -> Error {
    LINK_EXPIRED.error("the tickets have new codes; use the link in the latest message")
}

pub fn expired() -> Error {
    LINK_EXPIRED.error("the link has expired; the booking's page has a new one")
}

/// No indexed value has a line break, so no stored index is a signature.
fn signature(app: &App, booking: &str, terms: &str) -> String {
    let mut mac = app.store.vault.index(&format!("ticket link\n{booking}\n{terms}"));
    mac.truncate(SIGNATURE_CHARS);
    mac
}
