//! The result of an inventory command as JSON.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use base::error::{Code, Error, Result};
use base::http::{Data, mark_replayed};
use base::time::Time;
use client_sdk::pb::pipeline_command::Command;
use client_sdk::pb::pipeline_reply::Reply;
use client_sdk::pb::{self, HoldState};
use serde::Serialize;
use utoipa::ToSchema;

use super::holds::granted_seats;
use super::views::{Places, Ride, SeatSegment, id_text, non_empty, state_word};

/// The response to a command. A replay is marked with a header.
pub(super) struct Outcome<T> {
    status: StatusCode,
    replayed: bool,
    pub(super) data: T,
}

impl<T> Outcome<T> {
    pub(super) fn new(replayed: bool, data: T) -> Self {
        Self { status: StatusCode::OK, replayed, data }
    }

    pub(super) fn created(self) -> Self {
        Self { status: StatusCode::CREATED, ..self }
    }
}

impl<T: Serialize> IntoResponse for Outcome<T> {
    fn into_response(self) -> Response {
        let response = (self.status, Data::from(self.data));
        if self.replayed { mark_replayed(response) } else { response.into_response() }
    }
}

/// The result of a command. Fields that do not apply to the command are absent.
#[derive(Default, Serialize, ToSchema)]
pub(super) struct Receipt {
    /// This is the stored result of an earlier request. Nothing was executed.
    replayed: bool,
    /// Since the first result, the hold or block has ended or changed.
    superseded: bool,
    /// The hold's present state, while the cluster retains it.
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<String>,
    /// Set if the result promises places that are gone.
    #[serde(skip)]
    error: Option<Error>,
    #[serde(skip_serializing_if = "Option::is_none")]
    hold_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    block_id: Option<String>,
    /// The seats of a new hold; empty for general admission.
    #[serde(skip_serializing_if = "Option::is_none")]
    seats: Option<Vec<String>>,
    /// The class that a new hold counts against.
    #[serde(skip_serializing_if = "Option::is_none")]
    fare_class: Option<String>,
    /// The present places. If a new hold or a confirm has none, they are those that were granted.
    #[serde(skip_serializing_if = "Option::is_none")]
    places: Option<HoldPlaces>,
    /// The hold's fencing token from now on.
    #[serde(skip_serializing_if = "Option::is_none")]
    fence: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<Time>,
    /// Whether a confirm took back the seats of an expired hold.
    #[serde(skip_serializing_if = "Option::is_none")]
    reacquired: Option<bool>,
    /// Places still booked or blocked.
    #[serde(skip_serializing_if = "Option::is_none")]
    left: Option<u32>,
    /// The position at which a party joined a waitlist, from 1. Absent if it got an offer at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    queue_position: Option<u32>,
    /// The results of a batch, in order.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(no_recursion)]
    results: Option<Vec<Receipt>>,
}

#[derive(Serialize, ToSchema)]
pub(super) struct HoldPlaces {
    #[serde(flatten)]
    places: Places,
    /// A trip update or a swap has given the hold other places than it was granted.
    moved: bool,
    /// All segments of a split booking. `seats` and the stops are those of the first.
    #[serde(skip_serializing_if = "Option::is_none")]
    segments: Option<Vec<SeatSegment>>,
    /// What was sold, if these places differ from that. A displaced booking may have none.
    #[serde(skip_serializing_if = "Option::is_none")]
    ride: Option<Ride>,
}

impl HoldPlaces {
    pub(super) fn new(now: &pb::HoldPlaces) -> Self {
        Self {
            places: Places::new(now.seats.clone(), &now.zone, now.quantity, now.legs),
            moved: now.moved,
            segments: SeatSegment::all(&now.segments),
            ride: now.ride.as_deref().map(Ride::from),
        }
    }

    fn of_reply(reply: &Reply) -> Option<Self> {
        let places = match reply {
            Reply::Held(r) => &r.places,
            Reply::Extended(r) => &r.places,
            Reply::PaymentBegun(r) => &r.places,
            Reply::Confirmed(r) => &r.places,
            Reply::Swapped(r) => &r.places,
            Reply::Cancelled(r) => &r.places,
            _ => return None,
        };
        places.as_deref().map(Self::new)
    }
}

impl Receipt {
    pub(super) fn new(command: Command, reply: Reply) -> Self {
        let mut receipt = Self { places: HoldPlaces::of_reply(&reply), ..Self::of_status(&reply) };
        match &command {
            Command::Hold(hold) => receipt.hold_id = id_text(&hold.hold_id),
            Command::HoldBest(hold) => receipt.hold_id = id_text(&hold.hold_id),
            Command::HoldQuantity(hold) => receipt.hold_id = id_text(&hold.hold_id),
            Command::Block(block) => receipt.block_id = id_text(&block.command_id),
            _ => {}
        }
        match (command, reply) {
            (command, Reply::Held(held)) => {
                receipt.seats = Some(granted_seats(command, held.seats));
                receipt.fare_class = non_empty(&held.fare_class);
                receipt.fence = Some(held.fence);
                receipt.expires_at = Time::from_wire(held.expires_at_ms);
            }
            (_, Reply::Extended(reply)) => {
                receipt.expires_at = Time::from_wire(reply.expires_at_ms)
            }
            (_, Reply::PaymentBegun(reply)) => {
                receipt.expires_at = Time::from_wire(reply.pinned_until_ms);
            }
            (_, Reply::Confirmed(reply)) => {
                receipt.fence = Some(reply.fence);
                receipt.reacquired = Some(reply.reacquired);
            }
            (_, Reply::Swapped(reply)) => receipt.fence = Some(reply.fence),
            (_, Reply::Cancelled(reply)) => receipt.left = Some(reply.left),
            (_, Reply::Unblocked(reply)) => receipt.left = Some(reply.left),
            (Command::Batch(batch), Reply::Batch(reply)) => {
                let pairs = batch.commands.into_iter().zip(reply.replies);
                receipt.results =
                    pairs.map(|(c, r)| Some(Self::new(c.command?, r.reply?))).collect();
                let mut results = receipt.results.iter().flatten();
                receipt.superseded = results.clone().any(|result| result.superseded);
                receipt.error = results.find_map(|result| result.error.clone());
            }
            _ => {}
        }
        receipt
    }

    pub(super) fn of_transfer(outcome: &client_sdk::Outcome<client_sdk::Transferred>) -> Self {
        let status =
            Self::of_grant(outcome.replayed, outcome.state.unwrap_or_default(), outcome.superseded);
        let places = outcome.places.as_deref().map(HoldPlaces::new);
        Self { places, fence: Some(outcome.value.fence.get()), ..status }
    }

    pub(super) fn of_join(outcome: &client_sdk::Outcome<client_sdk::Joined>) -> Self {
        Self {
            hold_id: Some(outcome.value.hold.to_string()),
            queue_position: outcome.value.queue_position,
            places: outcome.places.as_deref().map(HoldPlaces::new),
            fare_class: outcome.fare_class.clone(),
            ..Self::of_grant(
                outcome.replayed,
                outcome.state.unwrap_or_default(),
                outcome.superseded,
            )
        }
    }

    fn of_status(reply: &Reply) -> Self {
        match reply {
            Reply::Held(r) => Self::of_grant(r.replayed, r.state(), r.superseded),
            Reply::Extended(r) => Self::of_grant(r.replayed, r.state(), r.superseded),
            Reply::PaymentBegun(r) => Self::of_grant(r.replayed, r.state(), r.superseded),
            Reply::Confirmed(r) => Self::of_grant(r.replayed, r.state(), r.superseded),
            Reply::Swapped(r) => Self::of_grant(r.replayed, r.state(), r.superseded),
            Reply::Blocked(r) => Self {
                error: r.superseded.then(|| Code::SUPERSEDED.error("the block has changed since")),
                ..Self::with_status(r.replayed, None, r.superseded)
            },
            Reply::Released(r) => Self::with_status(r.replayed, Some(r.state()), false),
            Reply::Cancelled(r) => Self::with_status(r.replayed, Some(r.state()), r.superseded),
            Reply::Unblocked(r) => Self::with_status(r.replayed, None, r.superseded),
            Reply::SaleSet(r) => Self::with_status(r.replayed, None, false),
            Reply::Batch(r) => Self::with_status(r.replayed, None, false),
            _ => Self::default(),
        }
    }

    fn with_status(replayed: bool, state: Option<HoldState>, superseded: bool) -> Self {
        Self { replayed, superseded, state: state.and_then(state_word), ..Self::default() }
    }

    /// The status of a command that gives places to a hold.
    fn of_grant(replayed: bool, state: HoldState, superseded: bool) -> Self {
        Self {
            error: superseded.then(|| superseded_error("hold", state)),
            ..Self::with_status(replayed, Some(state), superseded)
        }
    }

    /// Fails, with the receipt as details, if its places are gone.
    pub(super) fn into_outcome(mut self) -> Result<Outcome<Self>> {
        let Some(error) = self.error.take() else { return Ok(Outcome::new(self.replayed, self)) };
        // The details of a partly cancelled hold keep their released fields.
        self.places.take_if(|places| !places.moved);
        Err(with_result(error, &self))
    }
}

/// The error for a replay of a grant whose hold or bundle has changed and is now in `state`.
pub(super) fn superseded_error(noun: &str, state: HoldState) -> Error {
    let (code, change) = match state {
        HoldState::Cancelled => (Code::BOOKING_CANCELLED, "been cancelled"),
        HoldState::Expired => (Code::RESERVATION_EXPIRED, "expired"),
        HoldState::Released => (pb::Code::HoldReleased.into(), "been released"),
        HoldState::Unspecified => (pb::Code::HoldLost.into(), "ended"),
        _ => (Code::SUPERSEDED, "changed"),
    };
    code.error(format!("this ran earlier, but the {noun} has {change} since"))
}

/// Makes the fields of `result` the details of `error`.
pub(super) fn with_result(error: Error, result: &impl Serialize) -> Error {
    let details = serde_json::to_value(result).and_then(serde_json::from_value);
    details.map_or_else(Error::internal, |details| error.with_details(details))
}
