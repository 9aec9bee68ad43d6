//! The command for each part of a request to hold a bundle.

use actors::ids::{HoldId, TripId};
use actors::seat_map::{BundleMark, Command, CommandBody, Hold, InvalidOption, Seats};
use mutants::hook;
use proto::limits::MAX_BUNDLE_TRIPS;
use proto::pb::Problem;

use super::NewPart;
use super::problems::at;

impl NewPart {
    pub(super) fn command(
        self,
        id: HoldId,
        mark: BundleMark,
    ) -> Result<(TripId, Command), Problem> {
        let Self { trip, hold, mut options, conditions } = self;
        options.bundle = Some(Box::new(mark));
        hook!(let conditions = super::planted::ignore_other_dates(conditions));
        let body = hold.with_options(options).and_then(|body| body.with_conditions(conditions));
        let invalid = |error: InvalidOption| at(&trip, Problem::invalid(error.field, error.reason));
        let body = body.map_err(invalid)?;
        Ok((trip, Command { id: id.into(), body }))
    }

    /// Turns a request for the best seats into one for these.
    pub(super) fn with_seats(mut self, seats: &[String]) -> Self {
        if let CommandBody::HoldBest(best) = self.hold {
            let seats = Seats::Names(seats.iter().map(|name| name.as_str().into()).collect());
            let buyer = best.buyer;
            let legs = best.legs;
            let ttl_ms = best.ttl_ms;
            self.hold = CommandBody::Hold(Hold { buyer, seats, legs, ttl_ms });
            self.conditions.unavailable.clear();
        }
        self
    }
}

pub(super) fn check_trips(sorted: &[NewPart]) -> Result<(), Problem> {
    if !(1..=MAX_BUNDLE_TRIPS).contains(&sorted.len()) {
        let message = format!("a bundle has 1 to {MAX_BUNDLE_TRIPS} parts, not {}", sorted.len());
        return Err(Problem::invalid("parts", message));
    }
    match sorted.windows(2).find(|pair| pair[0].trip == pair[1].trip) {
        Some(pair) => Err(Problem::invalid(
            "parts",
            format!("trip {} is named twice; a bundle has one part on each trip", pair[0].trip),
        )),
        None => Ok(()),
    }
}
