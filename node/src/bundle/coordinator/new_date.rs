//! A date that is added to a season, and whether a ticket still has a claim to it.
//!
//! A holder who has left the season must not get a new date. The ticket's own dates tell: all its
//! remaining dates decide, or the last played date once none remains. The first rule that fits
//! applies:
//!
//! 1. No date decides, because all were cancelled or are gone: the ticket has a claim.
//! 2. The holder has kept a deciding date: it has a claim.
//! 3. A deciding date was transferred: the operator decides who gets the new date.
//! 4. No date remains, or a date was cancelled after the ticket's last booking: the operator
//!    decides whether the holder has left.
//! 5. The holder has given back every remaining date: it has no claim.
//!
//! For example, a ticket has seat A1 in May, June and July, and May is played. If its holder gives
//! back June, July gives it a claim to a new date in August. If the holder gives back July too, it
//! has none. Had the operator cancelled June instead, August might replace June, so the ticket is
//! listed for the operator.

use std::sync::Arc;

use actors::ids::TripId;
use proto::pb::{self, Code, Problem};

use super::part::Part;
use super::view::View;

/// A trip that a season has gained.
#[derive(Clone)]
pub struct NewDate {
    /// The trip.
    pub trip: TripId,
    /// The season, without that trip.
    pub season: Arc<pb::Season>,
    /// The other seasons that share a trip with it, also without the new trip.
    pub overlapping: Arc<[pb::Season]>,
    /// What the trip's names mean, or why no ticket can get places on it.
    pub names: Result<DateNames, Box<Problem>>,
    /// The other dates of the season that still exist, earliest first.
    pub states: Arc<[(String, DateState)]>,
}

/// What the names of a new date meant when it was read.
#[derive(Clone, Copy, Default)]
pub struct DateNames {
    /// `None` skips the comparison with the other dates.
    pub layout: Option<pb::LayoutHashes>,
    /// Its names id; 0 skips the check.
    pub id: u64,
}

/// Whether a date of a season lies ahead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateState {
    /// It does.
    Remaining,
    /// Its sale has closed, or its last time has passed.
    Played,
    /// Its trip was cancelled.
    Cancelled,
}

impl NewDate {
    /// A date about whose names and season nothing further is known.
    pub fn new(trip: TripId, season: pb::Season) -> Self {
        Self {
            trip,
            season: season.into(),
            overlapping: Default::default(),
            names: Ok(DateNames::default()),
            states: Default::default(),
        }
    }

    pub(super) fn known_names(&self) -> Result<DateNames, Problem> {
        self.names.clone().map_err(|why| *why)
    }

    pub(super) fn is_played(&self, part: &Part) -> bool {
        let mut played = self.states.iter().filter(|(_, state)| *state == DateState::Played);
        played.any(|(trip, _)| *trip == part.hold.trip_id)
    }

    /// Applies the rules of this module. Fails where the operator must decide, so that the ticket
    /// is listed.
    pub(super) fn is_claimed(&self, view: &View) -> Result<bool, Problem> {
        let dates = self.dates_of_ticket(view);
        let deciding = deciding_dates(&dates);
        // Nothing suggests that the holder has left.
        if deciding.is_empty() {
            return Ok(true);
        }
        // A holder may give back or transfer single dates, and still have the ticket.
        if deciding.iter().any(|date| date.booking == Booking::Kept) {
            return Ok(true);
        }
        // The new date could be meant for the holder or for a recipient.
        if deciding.iter().any(|date| date.booking == Booking::Transferred) {
            return Err(all_transferred());
        }
        // The holder may only have missed the last date.
        let is_season_over = dates.iter().all(|date| date.state != DateState::Remaining);
        if is_season_over {
            return Err(last_dates_ended());
        }
        // The new date may replace a cancelled one, whose booking the holder did not give back.
        if has_cancelled_date_after_last_booking(&dates) {
            return Err(last_dates_ended());
        }
        Ok(false)
    }

    /// The dates of the season that the ticket lists, earliest first.
    fn dates_of_ticket(&self, view: &View) -> Vec<TicketDate> {
        let links = view.known_links();
        let mut dates = Vec::new();
        for (trip, state) in self.states.iter() {
            let is_listed = links.trips().any(|listed| listed == trip);
            if is_listed {
                dates.push(TicketDate { state: *state, booking: Booking::on(trip, view) });
            }
        }
        dates
    }
}

/// One date of a ticket.
#[derive(Clone, Copy)]
struct TicketDate {
    state: DateState,
    booking: Booking,
}

/// What has become of a ticket's places on one date.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Booking {
    /// The holder has them.
    Kept,
    /// Another buyer has them.
    Transferred,
    /// They were given back, or ended with their trip.
    Ended,
}

impl Booking {
    fn on(trip: &str, view: &View) -> Self {
        let part = TripId::new(trip).ok().and_then(|trip| view.part(&trip));
        let Some(part) = part else { return Self::Ended };
        if !part.has_places() {
            return Self::Ended;
        }
        if part.reply.transferred { Self::Transferred } else { Self::Kept }
    }
}

/// The remaining dates, or else the last played one. The bookings of played dates stay, so they
/// would keep the claim of a holder who has since given back everything else.
fn deciding_dates(dates: &[TicketDate]) -> Vec<&TicketDate> {
    let remaining = Vec::from_iter(dates.iter().filter(|date| date.state == DateState::Remaining));
    if !remaining.is_empty() {
        return remaining;
    }
    let last_played = dates.iter().rfind(|date| date.state == DateState::Played);
    Vec::from_iter(last_played)
}

fn has_cancelled_date_after_last_booking(dates: &[TicketDate]) -> bool {
    // A cancelled date can keep its bookings, as displaced ones.
    let is_lost =
        |it: &&TicketDate| it.booking == Booking::Ended || it.state == DateState::Cancelled;
    let mut after_last_booking = dates.iter().rev().take_while(is_lost);
    after_last_booking.any(|date| date.state == DateState::Cancelled)
}

pub(super) fn all_transferred() -> Problem {
    Problem::new(Code::HoldFenced, "every remaining date of the ticket was transferred")
}

fn last_dates_ended() -> Problem {
    Problem::new(Code::HoldCancelled, "the ticket's last dates were given back or cancelled")
}
