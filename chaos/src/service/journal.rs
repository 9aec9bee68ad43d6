//! What happened on each trip.

use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::FeedChange;
use parking_lot::Mutex;
use serde::Serialize;

use super::text::printable;
use crate::verify::History;
use crate::verify::call::{Kind, Outcome};
use crate::verify::history::Line;

/// A line of a timeline.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Event {
    /// Milliseconds since the run began.
    pub at_ms: u64,
    /// `buy`, `refund`, `exchange`, `fault`, `cluster`, `orders` or `payments`.
    pub source: &'static str,
    /// What happened, as printable text.
    pub text: String,
}

impl std::fmt::Display for Event {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:>8.3} {:<8} {}", self.at_ms as f64 / 1e3, self.source, self.text)
    }
}

pub(super) struct Journal {
    /// The wall clock is used because the feed has log time, which follows it.
    began_ms: u64,
    events: Mutex<Vec<(TripId, Event)>>,
    /// The buys and refunds, for the report's charts.
    pub(super) calls: Mutex<History>,
}

pub(super) fn unix_ms() -> u64 {
    jiff::Timestamp::now().as_millisecond().unsigned_abs()
}

impl Journal {
    pub(super) fn start() -> Self {
        let calls = Mutex::new(History::new(false));
        Self { began_ms: unix_ms(), events: Mutex::default(), calls }
    }

    pub(super) fn now_ms(&self) -> u64 {
        unix_ms().saturating_sub(self.began_ms)
    }

    pub(super) fn note(&self, trip: &TripId, source: &'static str, text: &str) {
        let event = Event { at_ms: self.now_ms(), source, text: printable(text) };
        self.events.lock().push((trip.clone(), event));
    }

    /// Records a command that has just ended.
    pub(super) fn call(&self, kind: Kind, invoked_ms: u64, succeeded: bool) {
        let outcome = if succeeded { Outcome::Ok } else { Outcome::Unknown };
        let mut calls = self.calls.lock();
        let number = calls.calls().len() as u32 + 1;
        calls.add(number, &Line::timed(kind, outcome, invoked_ms, self.now_ms().max(invoked_ms)));
    }

    /// A trip's events and the changes of `feed`, in time order.
    pub(super) fn timeline(&self, trip: &TripId, feed: &[FeedChange]) -> Vec<Event> {
        let changes = feed.iter().filter_map(|record| {
            let change = record.change.as_ref()?;
            let kind = change.kind().as_str_name().trim_start_matches("CHANGE_KIND_");
            let mut text = kind.to_lowercase().replace('_', " ");
            if let Ok(id) = HoldId::from_slice(&change.hold_id) {
                text += &format!(": seat {}, id {id}", record.seat_names.join(" "));
            }
            if record.trip_id != trip.as_str() {
                text.insert_str(0, "second trip: ");
            }
            let at_ms = change.at_ms.saturating_sub(self.began_ms);
            Some(Event { at_ms, source: "cluster", text: printable(&text) })
        });
        let events = self.events.lock();
        let own = events.iter().filter(|(of, _)| of == trip).map(|(_, event)| event.clone());
        let mut timeline = Vec::from_iter(own.chain(changes));
        timeline.sort_by_key(|event| event.at_ms);
        timeline
    }
}
