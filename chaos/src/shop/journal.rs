//! What the clients sent and were told.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use shop_invariants::{Booking, Ticket};
use tokio::time::Instant;

use crate::verify::History;
use crate::verify::call::{Kind, Outcome};
use crate::verify::history::Line;

/// Time since the run began.
#[derive(Clone, Copy)]
pub(super) struct Clock(Instant);

impl Clock {
    pub(super) fn start() -> Self {
        Self(Instant::now())
    }

    pub(super) fn now_ms(self) -> u64 {
        self.0.elapsed().as_millis() as u64
    }
}

/// An HTTP request.
#[derive(Serialize)]
pub(super) struct Call {
    /// The wall clock at its end, for comparison with logs.
    pub(super) time: String,
    pub(super) edge: String,
    pub(super) request: String,
    pub(super) kind: Kind,
    pub(super) outcome: Outcome,
    pub(super) invoked_ms: u64,
    pub(super) completed_ms: u64,
    /// The id in the response, or the error.
    pub(super) result: String,
}

/// A booking as it was confirmed to its buyer.
#[derive(Clone)]
pub(super) struct Paid {
    pub(super) buyer_id: String,
    pub(super) booking: Booking,
    pub(super) intent: String,
    /// Empty if the buyer could not fetch them.
    pub(super) tickets: Vec<Ticket>,
    pub(super) at_ms: u64,
}

#[derive(Default)]
pub(super) struct Journal {
    pub(super) calls: Vec<Call>,
    /// By booking id.
    pub(super) paid: BTreeMap<String, Paid>,
    /// Paid bookings that were newer than a restored database.
    pub(super) excused: u64,
    /// How many places each booking may lose, because their cancellation was requested.
    may_lose: BTreeMap<String, u32>,
    /// Tickets that were sent to check-in, whatever the result.
    pub(super) scanned: BTreeSet<String>,
    /// When each used ticket was admitted.
    pub(super) admitted: BTreeMap<String, u64>,
    /// The intents that a restored database may lack.
    pub(super) lost_intents: BTreeSet<String>,
    /// When the edge handed out each intent.
    pub(super) intents: BTreeMap<String, u64>,
}

impl Journal {
    pub(super) fn announce_loss(&mut self, booking: &str, places: u32) {
        *self.may_lose.entry(booking.to_owned()).or_default() += places;
    }

    /// The number of places that a paid booking must still have.
    pub(super) fn places_due(&self, booking: &Booking) -> u32 {
        let is_owed = self.paid.contains_key(&booking.id);
        let may_lose = self.may_lose.get(&booking.id).copied().unwrap_or(0);
        if is_owed { booking.quantity.saturating_sub(may_lose) } else { 0 }
    }

    /// Whether the edge at `url` has acknowledged a reservation since a time.
    pub(super) fn has_sold_since(&self, url: &str, since_ms: u64) -> bool {
        let mut recent = self.calls.iter().rev().take_while(|call| call.completed_ms >= since_ms);
        recent
            .any(|call| call.edge == url && call.kind == Kind::Hold && call.outcome == Outcome::Ok)
    }

    /// Stops requiring what was acknowledged after a database backup began.
    pub(super) fn roll_back_to(&mut self, backup_ms: u64) {
        let before = self.paid.len();
        self.paid.retain(|_, paid| paid.at_ms < backup_ms);
        self.excused += (before - self.paid.len()) as u64;
        self.admitted.retain(|_, at_ms| *at_ms < backup_ms);
        let newer = self.intents.iter().filter(|(_, at_ms)| **at_ms >= backup_ms);
        self.lost_intents.extend(newer.map(|(id, _)| id.clone()));
    }

    /// The calls' kinds, outcomes and times, for the report's charts.
    pub(super) fn history(&self) -> History {
        let mut history = History::new(false);
        for (number, call) in (1..).zip(&self.calls) {
            let line = Line::timed(call.kind, call.outcome, call.invoked_ms, call.completed_ms);
            history.add(number, &line);
        }
        history
    }
}
