//! Output form of the links between the old and the new bookings of an exchange.

use client_sdk::pb;
use serde::Serialize;

use super::value::id_text;

#[derive(Debug, Serialize)]
pub(crate) struct ExchangeView {
    pub(crate) replaces: Vec<BookingLink>,
    pub(crate) replaced_by: Vec<BookingLink>,
    rebooked: bool,
}

#[derive(Debug, Serialize)]
pub(crate) struct BookingLink {
    trip: String,
    hold: String,
}

impl From<&pb::BookingLink> for BookingLink {
    fn from(link: &pb::BookingLink) -> Self {
        Self { trip: link.trip_id.clone(), hold: id_text(&link.hold_id) }
    }
}

impl From<&pb::ExchangeLinks> for ExchangeView {
    fn from(links: &pb::ExchangeLinks) -> Self {
        Self {
            replaces: links.replaces.iter().map(BookingLink::from).collect(),
            replaced_by: links.replaced_by.iter().map(BookingLink::from).collect(),
            rebooked: links.rebooked,
        }
    }
}

impl ExchangeView {
    /// As in `replaces ID on TRIP; exchanged for ID on TRIP`. `is_partial` says that the booking
    /// has kept some of its places.
    pub(crate) fn text(&self, is_partial: bool) -> String {
        let has_successor = !self.replaced_by.is_empty();
        let mut notes = Vec::new();
        if !self.replaces.is_empty() {
            // With a successor, `rebooked` is about that later exchange.
            let verb = if self.rebooked && !has_successor { "rebooked from" } else { "replaces" };
            notes.push(format!("{verb} {}", links_text(&self.replaces)));
        }
        if has_successor {
            let extent = if is_partial { "partly " } else { "" };
            let verb = if self.rebooked { "rebooked as" } else { "exchanged for" };
            notes.push(format!("{extent}{verb} {}", links_text(&self.replaced_by)));
        }
        notes.join("; ")
    }
}

/// Lists bookings, each as `ID on TRIP`.
pub(crate) fn links_text(links: &[BookingLink]) -> String {
    Vec::from_iter(links.iter().map(|link| format!("{} on {}", link.hold, link.trip))).join(", ")
}
