//! Decides whether a ticket is admitted. The shop's door and offline gates both call [`check`].
//!
//! They differ only in where they get the ticket's [`Standing`] from. The rules run in this order:
//! the ticket is not void, its code was not replaced, it is for the trip, it has not expired, it is
//! unused, it is for today, and its ride is not over.
//!
//! For example, a ticket from Central (08:00) to Riverside (09:00) is admitted on that date until
//! 09:00. If staff have chosen its trip, it is also admitted on earlier dates.

use base::error::{Code, Error, Result};
use base::time::Time;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::code::Ticket;
use crate::orders::period::Period;
use crate::orders::tickets::TICKET_USED;

pub(super) const INVALID_TICKET: Code = Code::new("INVALID_TICKET", 422);
pub(super) const FOREIGN_TICKET: Code = Code::new("FOREIGN_TICKET", 404);
pub(super) const TICKET_CANCELLED: Code = Code::new("TICKET_CANCELLED", 410);
const CODE_REPLACED: Code = Code::new("CODE_REPLACED", 410);
const WRONG_TRIP: Code = Code::new("WRONG_TRIP", 409);
const TICKET_EXPIRED: Code = Code::new("TICKET_EXPIRED", 410);
const WRONG_DAY: Code = Code::new("WRONG_DAY", 409);
const RIDE_ENDED: Code = Code::new("RIDE_ENDED", 409);

/// The codes that judge a ticket. Any other error leaves it undecided.
pub(super) const REFUSALS: [Code; 9] = [
    INVALID_TICKET,
    FOREIGN_TICKET,
    TICKET_CANCELLED,
    CODE_REPLACED,
    WRONG_TRIP,
    TICKET_EXPIRED,
    TICKET_USED,
    WRONG_DAY,
    RIDE_ENDED,
];

pub(super) const VOID: &str = "the ticket was cancelled, returned or exchanged";

/// Boarding for a departure just after midnight starts on the day before.
const BOARDING_S: u32 = 2 * 3600;

/// What staff or a gate have chosen.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CheckInConditions)]
pub struct Conditions {
    /// Refuses tickets for other trips. Without it, tickets for other dates are refused.
    pub trip_id: Option<String>,
    /// Refuses tickets for other dates, even with `trip_id`.
    #[serde(default)]
    pub today_only: bool,
    /// Admits a ticket in spite of `WRONG_DAY` or `RIDE_ENDED`.
    #[serde(default)]
    pub any_time: bool,
}

/// What a verifier knows about a ticket now.
pub(super) struct Standing {
    pub is_void: bool,
    /// Whether the ticket has a newer code than the one that was scanned.
    pub is_code_replaced: bool,
    /// Whether its trip's id now stands for another trip.
    pub is_for_earlier_trip: bool,
    pub checked_in_at: Option<Time>,
    pub period: Period,
}

pub(super) fn check(
    ticket: &Ticket,
    standing: &Standing,
    conditions: &Conditions,
    now: Time,
) -> Result<()> {
    let period = &standing.period;
    if standing.is_void {
        return Err(ticket.refusal(TICKET_CANCELLED, VOID));
    }
    if standing.is_code_replaced {
        let message = "this code was replaced; the buyer has a newer one";
        return Err(ticket.refusal(CODE_REPLACED, message));
    }
    if conditions.trip_id.as_ref().is_some_and(|trip| *trip != ticket.trip_id) {
        return Err(ticket.refusal(WRONG_TRIP, "the ticket is for another trip"));
    }
    if period.expires_at.is_some_and(|expiry| expiry <= now) {
        return Err(ticket.refusal(TICKET_EXPIRED, "the ticket has expired"));
    }
    if standing.is_for_earlier_trip {
        return Err(ticket.refusal(WRONG_TRIP, "the ticket is for an earlier trip with this id"));
    }
    if let Some(at) = standing.checked_in_at {
        let refusal = ticket.refusal(TICKET_USED, "the ticket was already used");
        return Err(refusal.detail("checked_in_at", json!(at)));
    }
    if conditions.any_time {
        return Ok(());
    }
    // Staff who have chosen the trip may board it on any date.
    let checks_date = conditions.trip_id.is_none() || conditions.today_only;
    let ended_at = period.ends_at.filter(|end| *end <= now);
    if checks_date && let Some(start) = period.starts_at {
        let is_same_date = period.local(start).date() == period.local(now).date();
        let is_boarding_or_under_way = start <= now.plus_s(BOARDING_S) && ended_at.is_none();
        if !is_same_date && !is_boarding_or_under_way {
            return Err(wrong_day(ticket, period, start));
        }
    }
    if let Some(end) = ended_at {
        let message = format!("the ticket was valid until {}", period.text(end));
        return Err(ticket.refusal(RIDE_ENDED, &message).detail("ended_at", json!(end)));
    }
    Ok(())
}

fn wrong_day(ticket: &Ticket, period: &Period, start: Time) -> Error {
    let refusal = ticket.refusal(WRONG_DAY, &format!("the ticket is for {}", period.text(start)));
    refusal.detail("date", period.local(start).date().to_string())
}

pub(super) fn foreign() -> Error {
    FOREIGN_TICKET.error("the ticket is another operator's")
}
