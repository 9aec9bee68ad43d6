//! Tells passengers about new times, seats or vehicles.

use std::collections::{HashMap, HashSet};

use client_sdk::ids::HoldId;
use client_sdk::pb;
use serde::Serialize;

use super::shows::{Show, Terms};
use super::time_zones;
use crate::app::App;
use crate::error::Result;
use crate::notifications::Message;
use crate::store::{Transaction, row, sql};
use crate::tickets;
use crate::time::Time;

struct Passenger {
    id: HoldId,
    user_id: String,
    seats: Vec<String>,
    from_stop: u16,
    to_stop: u16,
}
row!(Passenger: id, user_id, seats, from_stop, to_stop);

/// The confirmed bookings of a show. The others get the present details when they are confirmed.
pub(super) struct Passengers(Vec<Passenger>);

impl Passengers {
    pub(super) async fn read(tx: &mut Transaction, show: &str) -> Result<Self> {
        let select = "SELECT id, user_id, seats, from_stop, to_stop FROM bookings
            WHERE show_id = $1 AND status = 'confirmed' AND former_stops IS NULL ORDER BY id";
        sql!(select, show).all(&mut **tx).await.map(Self)
    }

    /// Leaves out the bookings that the cluster has ended.
    pub(super) fn holding(mut self, holds: &[pb::GetHoldResponse]) -> Self {
        let live: HashSet<&[u8]> = holds.iter().map(|hold| &*hold.hold_id).collect();
        self.0.retain(|passenger| live.contains(&passenger.id.as_bytes()[..]));
        self
    }
}

/// A template variable: one end of a passenger's journey.
#[derive(Serialize)]
struct Call<'a> {
    name: &'a str,
    time_zone: String,
    time: Option<Time>,
    former_time: Option<Time>,
}

impl Call<'_> {
    fn has_moved(&self) -> bool {
        // Messages show minutes.
        let minute = |time: Option<Time>| time.map(|time| time.unix_s() / 60);
        minute(self.time) != minute(self.former_time)
    }
}

pub(super) struct Change<'a> {
    /// With its old terms.
    pub(super) show: &'a Show,
    pub(super) terms: &'a Terms,
    pub(super) swapped: bool,
}

impl Change<'_> {
    /// Compares the bookings in `tx` with `before`, and sends one message for each that differs.
    pub(super) async fn notify(
        &self,
        app: &App,
        tx: &mut Transaction,
        before: &Passengers,
    ) -> Result<()> {
        if before.0.is_empty() {
            return Ok(());
        }
        let after = Passengers::read(tx, &self.show.id).await?;
        let after: HashMap<_, _> = after.0.into_iter().map(|one| (one.id, one)).collect();
        for old in &before.0 {
            if let Some(message) = after.get(&old.id).and_then(|new| self.message(app, old, new)) {
                tickets::refresh(tx, old.id).await?;
                message.enqueue(app, tx).await?;
            }
        }
        Ok(())
    }

    fn message(&self, app: &App, old: &Passenger, new: &Passenger) -> Option<Message> {
        let (former, present) = (&self.show.terms.stops, &self.terms.stops);
        let zone = |stop: &str| time_zones::name(&self.terms.time_zone(stop, &app.config));
        let from = present.get(usize::from(new.from_stop))?;
        let to = present.get(usize::from(new.to_stop))?;
        let departure = Call {
            name: &from.name,
            time_zone: zone(&from.name),
            time: from.departure,
            former_time: former.get(usize::from(old.from_stop))?.departure,
        };
        let arrival = Call {
            name: &to.name,
            time_zone: zone(&to.name),
            time: to.arrival,
            former_time: former.get(usize::from(old.to_stop))?.arrival,
        };
        let retimed = departure.has_moved() || arrival.has_moved();
        let reseated = old.seats != new.seats;
        // Another seating plan matters to an event's visitors only if their seats move.
        let swapped = self.swapped && self.show.event_id.is_none();
        let is_over = [arrival.time, arrival.former_time]
            .into_iter()
            .all(|time| time.is_some_and(Time::has_passed));
        if is_over || !(retimed || reseated || swapped) {
            return None;
        }
        let message = Message::to_user("trip_changed", &new.user_id).booking(new.id);
        let message = message.value("departure", departure).value("arrival", arrival);
        let message = message.value("seats", &new.seats).value("former_seats", &old.seats);
        Some(message.value("retimed", retimed).value("swapped", swapped))
    }
}
