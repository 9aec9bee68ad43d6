//! Expiring links to a booking's PDF. They need no sign-in, and always lead to the present version.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use base::error::{Code, Error, Result};
use base::time::Time;
use client_sdk::ids::HoldId;

use crate::app::App;
use crate::orders::bookings::Booking;

const LINK_EXPIRED: Code = Code::new("LINK_EXPIRED", 410);
/// 128 bits in hexadecimal.
const SIGNATURE_CHARS: usize = 32;

pub struct Link {
    pub path: String,
    pub expires_at: Time,
}

impl Link {
    pub fn new(app: &App, booking: HoldId) -> Self {
        Self::counted_from(app, booking, Time::now())
    }

    /// For a message, which must still work at the door: its lifetime starts after the ride.
    pub fn for_message(app: &App, booking: &Booking) -> Self {
        let now = Time::now();
        let end = booking.ride.ends_at.or(booking.ride.starts_at);
        Self::counted_from(app, booking.id, end.map_or(now, |end| end.max(now)))
    }

    fn counted_from(app: &App, booking: HoldId, start: Time) -> Self {
        let expires = start.plus_s(app.config.tickets.link_ttl_s.get()).unix_s();
        let signature = signature(app, &booking.to_string(), expires);
        // One parameter, because an ampersand is easily mangled in e-mail.
        let path = format!("/api/v1/tickets/{booking}/pdf?token={expires}-{signature}");
        Self { path, expires_at: Time::from_unix_s(expires) }
    }

    pub fn url(&self, app: &App) -> String {
        app.config.public_url() + &self.path
    }
}

/// Returns the booking and the link's expiry. A forged link reveals nothing about the booking.
pub fn verify(app: &App, booking: &str, token: &str) -> Result<(HoldId, Time)> {
    let unknown = || Error::not_found("ticket");
    let (expires, given) = token.split_once('-').ok_or_else(unknown)?;
    let expires = expires.parse().map_err(|_| unknown())?;
    verify_slices_are_equal(signature(app, booking, expires).as_bytes(), given.as_bytes())
        .map_err(|_| unknown())?;
    Ok((booking.parse()?, Time::from_unix_s(expires)))
}

pub fn expired() -> Error {
    LINK_EXPIRED.error("the link has expired; the booking's page has a new one")
}

/// No indexed value has a line break, so no stored index is a signature.
fn signature(app: &App, booking: &str, expires: i64) -> String {
    let mut mac = app.store.vault.index(&format!("ticket link\n{booking}\n{expires}"));
    mac.truncate(SIGNATURE_CHARS);
    mac
}
