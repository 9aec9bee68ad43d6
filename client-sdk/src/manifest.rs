//! A trip's passenger list.

use std::collections::{BTreeMap, BTreeSet};

use futures::TryStreamExt as _;
use proto::ids::{HoldId, Legs, TripId};
use proto::limits::MAX_PAGE_SIZE;
use proto::pb::{self, Code, Problem};

use crate::client::Client;
use crate::client::reads::TripView;
use crate::error::Error;
use crate::plan::Plan;
use crate::request::wire_legs;

/// Excel needs the byte order mark to read UTF-8.
const CSV_HEADER: &str =
    "\u{feff}seats,zone,quantity,origin,destination,buyer_id,reference,channel,hold_id,class";

/// The confirmed bookings of a trip.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Manifest {
    /// The trip, without its seats.
    pub trip: pb::GetTripResponse,
    /// Ordered by boarding stop, then by time of sale. A split booking is one entry, with its
    /// `segments`.
    pub bookings: Vec<pb::GetHoldResponse>,
    /// By seat name: what buyers see, where that is not the name.
    labels: BTreeMap<String, String>,
}

impl Client {
    /// Returns the bookings that overlap `legs`, or all of them.
    ///
    /// # Errors
    /// Fails with `VERSION_MISMATCH` if the trip's stops or plan change while the bookings are
    /// read.
    pub async fn manifest(&self, id: &TripId, legs: Option<Legs>) -> Result<Manifest, Error> {
        let request = pb::ListHoldsRequest {
            trip_id: id.as_str().to_owned(),
            states: vec![pb::HoldState::Confirmed.into()],
            legs: wire_legs(legs),
            page_size: MAX_PAGE_SIZE,
            ..Default::default()
        };
        let before = self.trip(id, TripView::default()).await?;
        let listed = self.list_holds(request).try_collect().await?;
        let mut bookings = self.join_segments(id, listed).await?;
        let labels = match before.geometry_id {
            0 => BTreeMap::new(),
            _ => self.seat_labels(id).await?,
        };
        let trip = self.trip(id, TripView::default()).await?;
        if trip.stops != before.stops
            || trip.incarnation != before.incarnation
            || trip.geometry_id != before.geometry_id
        {
            let message = "the trip changed while its manifest was read";
            return Err(Problem::new(Code::VersionMismatch, message).into());
        }
        bookings.sort_by_key(|booking| (booking.legs.map(|legs| legs.from), booking.granted_at_ms));
        Ok(Manifest { trip, bookings, labels })
    }

    async fn seat_labels(&self, id: &TripId) -> Result<BTreeMap<String, String>, Error> {
        let view = TripView { seats: true, ..TripView::default() };
        let plan = Plan::from_trip(&self.trip_with_geometry(id, view).await?);
        let texts = plan.seats.iter().enumerate().map(|(at, seat)| (seat, plan.seat_text(at)));
        let labelled = texts.filter(|(seat, text)| seat.name != *text);
        Ok(labelled.map(|(seat, text)| (seat.name.clone(), text)).collect())
    }

    /// Replaces the later segments of split bookings with their bookings, which a listing of some
    /// legs may lack.
    async fn join_segments(
        &self,
        trip: &TripId,
        mut holds: Vec<pb::GetHoldResponse>,
    ) -> Result<Vec<pb::GetHoldResponse>, Error> {
        let later = holds.extract_if(.., |hold| !hold.split_of.is_empty());
        let mut missing: BTreeSet<_> = later.map(|segment| segment.split_of).collect();
        for hold in &holds {
            missing.remove(&hold.hold_id);
        }
        for id in missing {
            let booking = self.get_hold(trip, HoldId::from_slice(&id)?).await?;
            if booking.state() == pb::HoldState::Confirmed {
                holds.push(booking);
            }
        }
        Ok(holds)
    }
}

impl Manifest {
    /// The names of a booking's origin and destination.
    #[must_use]
    pub fn stops_of(&self, booking: &pb::GetHoldResponse) -> [&str; 2] {
        let pb::Legs { from, to } = booking.legs.unwrap_or_default();
        let to = booking.segments.last().and_then(|last| last.legs).map_or(to, |legs| legs.to);
        [from, to].map(|index| self.trip.stops.get(index as usize).map_or("", |stop| &stop.name))
    }

    /// The seats as buyers see them, such as `Row D, seat 16`. `None` if none of them has a label.
    #[must_use]
    pub fn seat_labels(&self, seats: &[String]) -> Option<Vec<String>> {
        let text = |seat| self.labels.get(seat).unwrap_or(seat).clone();
        let has_label = seats.iter().any(|seat| self.labels.contains_key(seat));
        has_label.then(|| seats.iter().map(text).collect())
    }

    /// A booking's labels in one line, with those of its seat changes. Empty if it has none.
    #[must_use]
    pub fn label_text(&self, booking: &pb::GetHoldResponse) -> String {
        // The labels are those of the present layout.
        if booking.former_places {
            return String::new();
        }
        let text = |seats: &[String]| self.seat_labels(seats).map(|labels| labels.join("; "));
        let segments = Vec::from_iter(booking.segments.iter().map(|segment| pb::SeatSegment {
            seats: text(&segment.seats).map_or_else(|| segment.seats.clone(), |text| vec![text]),
            ..segment.clone()
        }));
        if text(&booking.seats).is_none() && segments == booking.segments {
            return String::new();
        }
        let mut parts = vec![text(&booking.seats).unwrap_or_else(|| booking.seats.join(" "))];
        parts.extend(seat_changes(&segments, &self.trip.stops));
        parts.join("; ")
    }

    /// Renders one row per booking. Text that a spreadsheet would evaluate or convert starts with
    /// an apostrophe. A trip whose plan has labels gets the column `seat_labels`. If an
    /// update has shortened a ride or taken its places away, a last column `note` says so.
    #[must_use]
    pub fn to_csv(&self) -> String {
        let has_labels = !self.labels.is_empty();
        let note = |it: &pb::GetHoldResponse| ride_note(&it.booked_to_stop, it.former_places);
        let has_notes = self.bookings.iter().any(|booking| !note(booking).is_empty());
        let header = format!(
            "{CSV_HEADER}{}{}\n",
            if has_labels { ",seat_labels" } else { "" },
            if has_notes { ",note" } else { "" }
        );
        let mut writer = csv::WriterBuilder::new()
            .quote_style(csv::QuoteStyle::NonNumeric)
            .from_writer(header.into_bytes());
        for booking in &self.bookings {
            let [origin, destination] = self.stops_of(booking);
            let mut seats = vec![booking.seats.join(" ")];
            seats.extend(seat_changes(&booking.segments, &self.trip.stops));
            let row = [
                text_cell(&seats.join("; ")),
                text_cell(&booking.zone),
                booking.seats.len().max(booking.quantity as usize).to_string(),
                text_cell(origin),
                text_cell(destination),
                text_cell(&booking.buyer_id),
                text_cell(&booking.reference),
                text_cell(&booking.channel),
                HoldId::from_slice(&booking.hold_id).map(|id| id.to_string()).unwrap_or_default(),
                text_cell(&booking.fare_class),
            ];
            let labels = has_labels.then(|| text_cell(&self.label_text(booking)));
            let note = has_notes.then(|| text_cell(&note(booking)));
            let row = row.into_iter().chain(labels).chain(note);
            writer.write_record(row).expect("rows of equal length are written to memory");
        }
        let bytes = writer.into_inner().expect("the writer flushes to memory");
        String::from_utf8(bytes).expect("all cells are strings")
    }
}

/// Describes each seat change of a split booking, as in `change to 4B at Bonn`. A stop that
/// `stops` lacks is given by its number.
#[must_use]
pub fn seat_changes(segments: &[pb::SeatSegment], stops: &[pb::Stop]) -> Vec<String> {
    let describe = |segment: &pb::SeatSegment| {
        let at = segment.legs.unwrap_or_default().from;
        let stop =
            stops.get(at as usize).map_or_else(|| format!("stop {at}"), |it| it.name.clone());
        format!("change to {} at {stop}", segment.seats.join(" "))
    };
    segments.chunk_by(|a, b| a.seats == b.seats).skip(1).map(|run| describe(&run[0])).collect()
}

/// Describes the fields of these names of a hold or a change, as in `shortened, booked to Bonn`.
/// Empty if neither is set.
#[must_use]
pub fn ride_note(booked_to_stop: &str, former_places: bool) -> String {
    let mut notes = Vec::new();
    if !booked_to_stop.is_empty() {
        notes.push(format!("shortened, booked to {booked_to_stop}"));
    }
    if former_places {
        notes.push("places of an earlier vehicle".to_owned());
    }
    notes.join("; ")
}

/// Prefixes an apostrophe if a spreadsheet would read a formula, number, date or boolean.
#[must_use]
pub fn text_cell(text: &str) -> String {
    const VALUE_WORDS: &str = "am pm true false jan january feb february mar march apr april may \
        jun june jul july aug august sep sept september oct october nov november dec december";
    let lower = text.trim().to_lowercase();
    let is_digit = |c: char| c.is_ascii_digit();
    let is_formula = lower.starts_with(['=', '+', '-', '@', '\'', '＝', '＋', '－', '＠']);
    let is_value_word = |word: &str| {
        word.is_empty()
            || VALUE_WORDS.split(' ').any(|known| known == word)
            || matches!(word, "e" | "t") && lower.starts_with(is_digit) && lower.ends_with(is_digit)
    };
    let is_value =
        !lower.is_empty() && lower.split(|c: char| !c.is_alphabetic()).all(is_value_word);
    if is_formula || is_value { format!("'{text}") } else { text.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segments_on_the_same_seat_are_no_change() {
        let segments = [(0, "7"), (1, "7"), (2, "8")].map(|(from, seat)| pb::SeatSegment {
            seats: vec![seat.into()],
            legs: Some(pb::Legs { from, to: from + 1 }),
            ..Default::default()
        });
        assert_eq!(seat_changes(&segments, &[]), ["change to 8 at stop 2"]);
    }

    #[test]
    fn cells_stay_text_in_a_spreadsheet() {
        for text in ["=A1", " +x", "\t@x", "-x", "007", "1E5", "3-12", "MAR1", "5%", "TRUE", "'x"] {
            assert_eq!(text_cell(text), format!("'{text}"));
        }
        for text in ["", "1A 1B", "12E", "E5", "Köln", "order-17", "a@example.com"] {
            assert_eq!(text_cell(text), text);
        }
    }
}
