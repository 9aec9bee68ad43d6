//! Split bookings: the party changes seats on the way, because none were free for the whole ride.
//!
//! The cluster has a hold for each segment, and changes them only together. The shop has one
//! booking for the whole ride, whose seats are those of the first segment.

use base::error::{Code, Result};
use client_sdk::pb;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::bookings::Booking;
use crate::catalog::seat_labels::SeatLabels;
use crate::catalog::shows::Show;

/// The party's seats from a stop on.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = BookingSeatChange)]
pub struct SeatChange {
    /// The stop's index in the trip.
    pub stop: u16,
    pub stop_name: String,
    /// In the order of the booking's `seats`.
    pub seats: Vec<String>,
    /// What to show for `seats`. Absent if they have no labels.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seat_labels: Option<Vec<String>>,
}

/// One passenger's seat from a stop on.
#[derive(Clone, Serialize, ToSchema)]
pub struct TicketSeatChange {
    /// The stop's index in the trip.
    pub stop: u16,
    pub stop_name: String,
    pub seat: String,
    /// What to show for `seat`. Absent if it has no label.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seat_label: Option<String>,
}

/// Empty unless the hold is split.
pub(crate) fn changes(show: &Show, segments: &[pb::SeatSegment]) -> Vec<SeatChange> {
    Vec::from_iter(segments.iter().skip(1).map(|segment| {
        let stop = segment.legs.unwrap_or_default().from as u16;
        let name = show.terms.stops.get(usize::from(stop)).map(|stop| stop.name.clone());
        let seats = segment.seats.clone();
        SeatChange { stop, stop_name: name.unwrap_or_default(), seats, seat_labels: None }
    }))
}

pub(crate) fn label(changes: &mut [SeatChange], labels: &SeatLabels) {
    changes.iter_mut().for_each(|change| change.seat_labels = labels.list(&change.seats));
}

/// The changes of the passenger that starts on `seat`, one of the party's `first_seats`.
pub(crate) fn of_passenger(
    changes: &[SeatChange],
    first_seats: &[String],
    seat: Option<&String>,
) -> Vec<TicketSeatChange> {
    let own = |SeatChange { stop, stop_name, seats, seat_labels }: &SeatChange| {
        let position = first_seats.iter().position(|first| Some(first) == seat)?;
        let seat = seats.get(position)?.clone();
        let label = seat_labels.as_ref().and_then(|labels| labels.get(position));
        let seat_label = label.filter(|label| **label != seat).cloned();
        Some(TicketSeatChange { stop: *stop, stop_name: stop_name.clone(), seat, seat_label })
    };
    let mut present = seat.cloned();
    let moves = |change: &TicketSeatChange| {
        present.replace(change.seat.clone()).as_ref() != Some(&change.seat)
    };
    changes.iter().filter_map(own).filter(moves).collect()
}

impl Booking {
    pub(crate) fn is_split(&self) -> bool {
        !self.seat_changes.is_empty()
    }

    pub(crate) fn changes_of(&self, seat: Option<&String>) -> Vec<TicketSeatChange> {
        of_passenger(&self.seat_changes, &self.seats, seat)
    }

    /// Whether the hold has the same later segments.
    pub(super) fn has_changes_of(&self, hold: &pb::GetHoldResponse) -> bool {
        let own = self.seat_changes.iter().map(|it| (u32::from(it.stop), &it.seats));
        own.eq(hold.segments.iter().skip(1).map(|it| (it.legs.unwrap_or_default().from, &it.seats)))
    }

    /// Whether its passengers change to the same seats at the same places, whatever their index.
    pub(super) fn changes_like(&self, other: &Self) -> bool {
        let theirs = other.seat_changes.iter().map(|it| (&it.stop_name, &it.seats));
        self.seat_changes.iter().map(|it| (&it.stop_name, &it.seats)).eq(theirs)
    }

    /// The cluster cannot free some places of a split booking.
    pub(crate) fn check_separable(&self, tickets: usize, done: &str) -> Result<()> {
        if self.is_split() && tickets < self.quantity as usize {
            let message = format!("tickets with seat changes can only be {done} all together");
            return Err(Code::from(pb::Code::NotSupported).error(message));
        }
        Ok(())
    }
}
