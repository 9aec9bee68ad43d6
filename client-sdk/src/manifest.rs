//! A trip's passenger list.

use std::collections::{BTreeSet, HashMap};

use futures::TryStreamExt as _;
use futures::future::try_join;
use proto::ids::{HoldId, Legs, TripId};
use proto::limits::MAX_PAGE_SIZE;
use proto::pb::{self, Code, Problem};

use crate::client::Client;
use crate::client::reads::TripView;
use crate::error::Error;
use crate::plan::Plan;
use crate::request::wire_legs;
use crate::ride_text::{booking_note, describe_places, places_text};

/// Excel needs the byte order mark to read UTF-8.
const CSV_HEADER: &str =
    "\u{feff}seats,zone,quantity,origin,destination,buyer_id,reference,channel,hold_id,class";

/// The confirmed bookings of a trip.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Manifest {
    /// The trip, without its seats.
    pub trip: pb::GetTripResponse,
    /// Ordered by boarding stop, then by time of sale. A split or displaced booking is one entry,
    /// with its `segments` and its `ride`.
    pub bookings: Vec<pb::GetHoldResponse>,
    /// By seat name: what buyers see, where that is not the name.
    labels: HashMap<String, String>,
    /// The stops of the rides that the trip does not serve.
    unserved_stops: BTreeSet<String>,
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
            page_size: MAX_PAGE_SIZE,
            ..Default::default()
        };
        let before = self.trip(id, TripView::default()).await?;
        let listed = self.list_holds(request).try_collect::<Vec<_>>();
        let (listed, labels) = try_join(listed, self.seat_labels(id, before.geometry_id)).await?;
        let mut bookings = self.join_segments(id, listed).await?;
        // The legs on which a booking has no place count too, which a listing by legs may not see.
        if let Some(wanted) = wire_legs(legs) {
            let overlaps = |legs: pb::Legs| legs.from < wanted.to && wanted.from < legs.to;
            bookings.retain(|booking| booking.ride_legs().is_some_and(overlaps));
        }
        let trip = self.trip(id, TripView::default()).await?;
        if trip.stops != before.stops
            || trip.incarnation != before.incarnation
            || trip.geometry_id != before.geometry_id
        {
            let message = "the trip changed while its manifest was read";
            return Err(Problem::new(Code::VersionMismatch, message).into());
        }
        // A booking is large, so only the keys are moved while they are sorted.
        bookings.sort_by_cached_key(|it| (it.ride_legs().map(|legs| legs.from), it.granted_at_ms));
        let rides = bookings.iter().filter_map(|booking| booking.ride.as_deref());
        let unserved = rides.filter(|ride| ride.legs.is_none());
        let unserved_stops =
            unserved.flat_map(|it| [&it.from_stop, &it.to_stop]).cloned().collect();
        Ok(Manifest { trip, bookings, labels, unserved_stops })
    }

    async fn seat_labels(
        &self,
        id: &TripId,
        geometry_id: u64,
    ) -> Result<HashMap<String, String>, Error> {
        if geometry_id == 0 {
            return Ok(HashMap::new());
        }
        let view = TripView { seats: true, ..TripView::default() };
        let trip = self.trip_with_geometry(id, view).await?;
        let texts = Plan::seat_texts(&trip);
        let mut labels = HashMap::with_capacity(trip.seats.len());
        let names = trip.seats.into_iter().map(|seat| seat.name);
        labels.extend(names.zip(texts).filter(|(name, text)| name != text));
        Ok(labels)
    }

    /// Replaces the later segments of split bookings with their bookings, which a listing lacks if
    /// they were confirmed between its pages.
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
    /// The names of the stops at which a booking boards and alights, or of those that were sold if
    /// the trip serves no part of its ride.
    #[must_use]
    pub fn stops_of(&self, booking: &pb::GetHoldResponse) -> [&str; 2] {
        if let Some(ride) = booking.ride.as_ref().filter(|ride| ride.legs.is_none()) {
            let name = |stop| self.unserved_stops.get(stop).map_or("", String::as_str);
            return [&ride.from_stop, &ride.to_stop].map(name);
        }
        let pb::Legs { from, to } = booking.ride_legs().unwrap_or_default();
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
        let mut labelled = booking.clone();
        let segments = labelled.segments.iter_mut().map(|segment| &mut segment.seats);
        let mut has_label = false;
        for seats in segments.chain([&mut labelled.seats]) {
            if let Some(labels) = self.seat_labels(seats) {
                *seats = vec![labels.join("; ")];
                has_label = true;
            }
        }
        if !has_label {
            return String::new();
        }
        describe_places(&labelled, booking.has_plain_places(), &self.trip.stops)
    }

    /// Renders one row per booking. Text that a spreadsheet would evaluate or convert starts with
    /// an apostrophe. A trip whose plan has labels gets the column `seat_labels`. If an
    /// update has shortened a ride or taken places away, a last column `note` says so.
    #[must_use]
    pub fn to_csv(&self) -> String {
        let has_labels = !self.labels.is_empty();
        let note = |it: &pb::GetHoldResponse| booking_note(it, &self.trip.stops);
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
            let row = [
                text_cell(&places_text(booking, &self.trip.stops)),
                text_cell(&booking.zone),
                booking.party_size().to_string(),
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
    fn cells_stay_text_in_a_spreadsheet() {
        for text in ["=A1", " +x", "\t@x", "-x", "007", "1E5", "3-12", "MAR1", "5%", "TRUE", "'x"] {
            assert_eq!(text_cell(text), format!("'{text}"));
        }
        for text in ["", "1A 1B", "12E", "E5", "Köln", "order-17", "a@example.com"] {
            assert_eq!(text_cell(text), text);
        }
    }
}
