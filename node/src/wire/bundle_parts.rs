//! The decoded requests that the coordinator of bundles takes and makes.

use actors::ids::{HoldId, TripId};
use actors::seat_map::{Command, CommandBody, Conditions, HoldOptions};
use proto::pb::Problem;

/// A request to hold a bundle.
pub struct NewBundle {
    /// The id of the bundle and of each part.
    pub id: HoldId,
    /// In the order of the request.
    pub parts: Vec<NewPart>,
    /// Equal for a retry, and different for any other request.
    pub request_hash: u64,
    /// The season of a ticket. Its parts repeat the seats that the lead part names or chooses.
    pub season: Option<String>,
    /// Whether an earlier attempt may have been executed.
    pub resent: bool,
    /// For a retry, why no further part may be held. One that has all its parts still succeeds.
    pub obstacle: Option<Problem>,
}

/// The hold on one trip.
#[derive(Clone)]
pub struct NewPart {
    /// The trip.
    pub trip: TripId,
    /// A `Hold`, `HoldBest` or `HoldQuantity` without options.
    pub hold: CommandBody,
    /// Its options, without a bundle mark.
    pub options: HoldOptions,
    /// Its stops and names id. For the best seats of a season, also the seats that any trip lacks,
    /// in the numbering of the lead trip.
    pub conditions: Conditions,
}

impl NewPart {
    /// Whether it belongs to an exchange, and only ends bookings.
    pub(crate) fn is_ending(&self) -> bool {
        let trip = self.trip.as_str();
        self.options.exchange.as_ref().is_some_and(|it| it.new_trips.iter().all(|new| new != trip))
    }
}

/// What a coordinator asks of one trip.
#[derive(Clone, Debug)]
pub enum Call {
    /// Only reads the part.
    Read,
    /// Also reports whether the command would be refused, or has already succeeded.
    DryRun(Command),
    /// Runs a command.
    Run {
        /// The command.
        command: Command,
        /// Whether the trip must record a refusal.
        resent: bool,
    },
}
