//! Output form of a rebooking: who goes where, and who is left.

use client_sdk::pb::{self, LeftReason};
use serde::Serialize;

use crate::base::failure::Exit;
use crate::base::output::{Show, optional, table, table_text};
use crate::base::places::PlacesView;
use crate::base::value::{id_text, non_zero, unix_ms_text, word};

#[derive(Debug, Default, Serialize)]
pub(super) struct Report {
    dry_run: bool,
    moved: Vec<Moved>,
    left: Vec<Left>,
    /// The bookings that were not looked at.
    remaining: u32,
}

/// A booking of the old trip.
#[derive(Debug, Serialize)]
struct Party {
    hold: String,
    buyer: String,
    reference: String,
    quantity: u32,
    from_stop: String,
    to_stop: String,
}

#[derive(Debug, Serialize)]
struct Moved {
    #[serde(flatten)]
    party: Party,
    to_trip: String,
    /// `None` in a dry run.
    new_hold: Option<String>,
    places: PlacesView,
    other_zones: Vec<String>,
    departure_ms: Option<u64>,
    arrival_ms: Option<u64>,
    later_by_ms: Option<i64>,
    missed_trips: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Left {
    #[serde(flatten)]
    party: Party,
    reason: String,
    #[serde(skip)]
    code: LeftReason,
}

impl Report {
    pub(super) fn new(dry_run: bool) -> Self {
        Self { dry_run, ..Self::default() }
    }

    /// Adds the result of a call, which has looked again at those that earlier ones have left.
    pub(super) fn add(&mut self, response: pb::RebookResponse) {
        self.left.clear();
        self.remaining = response.remaining;
        for booking in response.bookings {
            let code = booking.left();
            let party = Party {
                hold: id_text(&booking.hold_id),
                buyer: booking.buyer_id,
                reference: booking.reference,
                quantity: booking.quantity,
                from_stop: booking.from_stop,
                to_stop: booking.to_stop,
            };
            // By the number, because a newer node may know more reasons.
            if booking.left != 0 {
                let reason = word(code.as_str_name(), "LEFT_REASON_");
                self.left.push(Left { party, reason, code });
                continue;
            }
            self.moved.push(Moved {
                party,
                to_trip: booking.to_trip_id,
                new_hold: (!booking.new_hold_id.is_empty()).then(|| id_text(&booking.new_hold_id)),
                places: PlacesView::from(&booking.places.unwrap_or_default()),
                other_zones: booking.other_zones,
                departure_ms: non_zero(booking.departure_ms),
                arrival_ms: non_zero(booking.arrival_ms),
                later_by_ms: booking.later_by_ms,
                missed_trips: booking.missed_trip_ids,
            });
        }
    }

    pub(super) fn moved(&self) -> usize {
        self.moved.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.moved.is_empty() && self.left.is_empty()
    }

    pub(super) fn remaining(&self) -> u32 {
        self.remaining
    }

    /// Whether a booking was left for a cause that passes by itself.
    pub(super) fn has_passing_failure(&self) -> bool {
        self.left.iter().any(|left| left.code == LeftReason::TryAgain)
    }

    /// `None` if no booking is left.
    pub(super) fn exit(&self) -> Option<Exit> {
        // A dry run plans only one call, which says nothing against the bookings beyond it.
        let has_stopped_early = self.remaining > 0 && !self.dry_run;
        if self.has_passing_failure() {
            Some(Exit::Unavailable)
        } else if !self.left.is_empty() || has_stopped_early {
            Some(Exit::Refused)
        } else {
            None
        }
    }

    fn moved_text(&self) -> String {
        let mut table = table([
            "HOLD", "BUYER", "FROM", "TO", "NEW TRIP", "PLACES", "DEPARTS", "LATER BY", "NOTE",
        ]);
        for moved in &self.moved {
            let Party { hold, buyer, from_stop, to_stop, .. } = &moved.party;
            table.add_row([
                hold,
                buyer,
                from_stop,
                to_stop,
                &moved.to_trip,
                &moved.places.text(),
                &optional(moved.departure_ms.map(unix_ms_text)),
                &moved.later_by_ms.map_or_else(|| "unknown".to_owned(), delay_text),
                &moved.note(),
            ]);
        }
        table_text(&table)
    }

    fn left_text(&self) -> String {
        let mut table = table(["HOLD", "BUYER", "FROM", "TO", "PARTY", "LEFT BECAUSE"]);
        for Left { party, code, .. } in &self.left {
            let Party { hold, buyer, from_stop, to_stop, quantity, .. } = party;
            let size = quantity.to_string();
            table.add_row([hold.as_str(), buyer, from_stop, to_stop, &size, cause_text(*code)]);
        }
        table_text(&table)
    }

    fn summary(&self) -> String {
        let moved = count_text(self.moved.iter().map(|it| &it.party));
        let left = count_text(self.left.iter().map(|it| &it.party));
        let mut summary = match self.dry_run {
            true => format!("would move {moved}, and leave {left}"),
            false => format!("moved {moved}, and left {left}"),
        };
        if self.remaining > 0 {
            summary += &format!("\n{} more booking(s) were not looked at", self.remaining);
            if !self.dry_run {
                summary += "; add trips to --to, or name them with --only";
            }
        }
        summary
    }
}

impl Show for Report {
    fn text(&self) -> String {
        let mut sections = Vec::new();
        if !self.moved.is_empty() {
            sections.push(self.moved_text());
        }
        if !self.left.is_empty() {
            sections.push(self.left_text());
        }
        sections.push(self.summary());
        sections.join("\n\n")
    }
}

impl Moved {
    fn note(&self) -> String {
        let mut notes = Vec::new();
        if !self.other_zones.is_empty() {
            notes.push(format!("in another zone: {}", self.other_zones.join(", ")));
        }
        if !self.missed_trips.is_empty() {
            notes.push(format!("misses the connection with {}", self.missed_trips.join(", ")));
        }
        notes.join("; ")
    }
}

fn count_text<'a>(parties: impl ExactSizeIterator<Item = &'a Party>) -> String {
    let bookings = parties.len();
    let passengers: u32 = parties.map(|party| party.quantity).sum();
    format!("{bookings} booking(s) with {passengers} passenger(s)")
}

fn cause_text(reason: LeftReason) -> &'static str {
    match reason {
        LeftReason::NotServed => "none of the trips serves its ride in time",
        LeftReason::NoRoom => "none of the trips has room for the party and its needs",
        LeftReason::NotConfirmed => "its payment is in progress; repeat once it is confirmed",
        LeftReason::TryAgain => "it kept changing, or a trip was unavailable; repeat the command",
        LeftReason::Unspecified => "of a cause that only a newer seatgrid command knows",
    }
}

/// Formats a difference to the nearest minute, as in `1h05m` or `-20m`.
fn delay_text(later_by_ms: i64) -> String {
    let minutes = (later_by_ms.unsigned_abs() + 30_000) / 60_000;
    let sign = if later_by_ms < 0 && minutes > 0 { "-" } else { "" };
    match minutes / 60 {
        0 => format!("{sign}{minutes}m"),
        hours => format!("{sign}{hours}h{:02}m", minutes % 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn response(reasons: &[LeftReason], remaining: u32) -> pb::RebookResponse {
        let booking = |&left| pb::Rebooking { left: left as i32, ..Default::default() };
        let bookings = reasons.iter().map(booking).collect();
        pb::RebookResponse { bookings, remaining, ..Default::default() }
    }

    #[test]
    fn a_delay_is_rounded_to_minutes() {
        let texts = [0, -1_000, 89_999, -1_200_000, 3_900_000].map(delay_text);
        assert_eq!(texts, ["0m", "0m", "1m", "-20m", "1h05m"]);
    }

    #[test]
    fn the_last_call_says_who_is_left() {
        use LeftReason::{NoRoom, TryAgain, Unspecified};
        let mut report = Report::new(false);
        report.add(response(&[Unspecified, NoRoom, TryAgain], 1));
        assert_eq!(report.exit(), Some(Exit::Unavailable));
        report.add(response(&[NoRoom, Unspecified, Unspecified], 0));
        assert_eq!((report.moved(), report.left.len()), (3, 1));
        assert_eq!(report.exit(), Some(Exit::Refused));
    }

    #[test]
    fn bookings_that_were_not_looked_at_are_reported() {
        for (dry_run, exit) in [(true, None), (false, Some(Exit::Refused))] {
            let mut report = Report::new(dry_run);
            report.add(response(&[], 7));
            assert!(report.text().contains("7 more booking(s) were not looked at"));
            assert_eq!(report.exit(), exit);
        }
    }
}
