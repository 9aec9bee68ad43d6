//! Verifies a ledger of acknowledged commands against the cluster.

use std::collections::HashMap;

use client_sdk::ids::TripId;
use client_sdk::pb::{Code, HoldState, SeatState};
use client_sdk::{Client, Error, TripView};
use serde::Serialize;
use tokio::task::JoinSet;

use super::ledger::{Entry, LastState, Ledger, MAX_SHOWN};
use crate::base::escape;
use crate::base::failure::Failure;
use crate::base::output::pairs;

/// Maximum number of concurrent reads.
const READERS: usize = 128;

/// The result of verifying a ledger.
#[derive(Debug, Default, Serialize)]
pub(crate) struct LedgerAudit {
    holds: usize,
    confirmed: usize,
    released: usize,
    unknown: usize,
    /// Number of holds looked up individually.
    looked_up: usize,
    pub(crate) violation_count: usize,
    /// The first [`MAX_SHOWN`] violations.
    violations: Vec<String>,
    pub(crate) unchecked: Vec<String>,
}

impl LedgerAudit {
    fn violation(&mut self, what: String) {
        self.violation_count += 1;
        if self.violations.len() < MAX_SHOWN {
            self.violations.push(what);
        }
    }

    fn note_unchecked(&mut self, what: String) {
        if self.unchecked.len() < MAX_SHOWN {
            self.unchecked.push(what);
        }
    }

    pub(crate) fn text(&self) -> String {
        let mut text = pairs(&[
            ("ledger", format!("{} holds", self.holds)),
            ("confirmed", self.confirmed.to_string()),
            ("released", self.released.to_string()),
            ("unknown", self.unknown.to_string()),
            ("looked up", self.looked_up.to_string()),
            ("violations", self.violation_count.to_string()),
        ]);
        for violation in &self.violations {
            text += &format!("\nviolation: {}", escape::inline(violation));
        }
        for missing in &self.unchecked {
            text += &format!("\nnot checked: {missing}");
        }
        text
    }
}

/// Checks the ledger for double sales, then compares it with the cluster's seats and holds.
pub(crate) async fn verify(
    client: &Client,
    ledger: &Ledger,
    lookups: usize,
) -> Result<LedgerAudit, Failure> {
    let mut audit = LedgerAudit {
        holds: ledger.holds.len(),
        confirmed: ledger.count(LastState::Confirmed),
        released: ledger.count(LastState::Released),
        unknown: ledger.count(LastState::Unknown),
        ..LedgerAudit::default()
    };
    for (sold, later) in ledger.double_sales() {
        let sold = &ledger.holds[sold];
        let later = &ledger.holds[later];
        audit.violation(format!(
            "trip {}: hold {} was granted seats already sold to hold {}",
            ledger.trips[sold.trip as usize], later.hold, sold.hold
        ));
    }
    check_seats(client, ledger, &mut audit).await?;
    check_holds(client, ledger, lookups, &mut audit).await?;
    Ok(audit)
}

/// Every confirmed seat must be sold on its trip's seat map.
async fn check_seats(
    client: &Client,
    ledger: &Ledger,
    audit: &mut LedgerAudit,
) -> Result<(), Failure> {
    let mut sold: HashMap<u32, Vec<&Entry>> = HashMap::new();
    for hold in ledger.holds.iter().filter(|hold| hold.last_state == LastState::Confirmed) {
        sold.entry(hold.trip).or_default().push(hold);
    }
    let mut trips = sold.keys().copied().collect::<Vec<u32>>().into_iter();
    let mut readers = JoinSet::new();
    loop {
        while readers.len() < READERS
            && let Some(trip) = trips.next()
        {
            let client = client.clone();
            let name = ledger.trips[trip as usize].clone();
            readers.spawn(async move {
                let id = TripId::new(&name).map_err(Error::from);
                let read = match id {
                    Ok(id) => client.trip(&id, TripView::with_seats()).await,
                    Err(error) => Err(error),
                };
                (trip, read)
            });
        }
        let Some(read) = readers.join_next().await else { return Ok(()) };
        let (trip, read) = read.map_err(|error| Failure::new(error.to_string()))?;
        let name = &ledger.trips[trip as usize];
        let seats = match read {
            Ok(trip) => trip.seats,
            Err(Error::Refused(refusal)) => {
                audit.violation(format!(
                    "trip {name} with {} bookings: {refusal}",
                    sold[&trip].len()
                ));
                continue;
            }
            Err(error) => {
                audit.note_unchecked(format!("trip {name}: {error}"));
                continue;
            }
        };
        let states: HashMap<u32, SeatState> =
            seats.iter().map(|seat| (seat.number, seat.state())).collect();
        for hold in &sold[&trip] {
            for seat in &hold.seats {
                let state = states.get(seat).copied().unwrap_or(SeatState::Unspecified);
                // If a seat's legs differ in state, the seat map shows the most permanent one.
                let elsewhere = hold.legs.is_some() && state == SeatState::Blocked;
                if state != SeatState::Sold && !elsewhere {
                    let state = state.as_str_name();
                    audit.violation(format!(
                        "trip {name}: seat {seat} of booking {} is {state}",
                        hold.hold
                    ));
                }
            }
        }
    }
}

/// Every confirmed hold must be a booking of its seats, and no released hold may own any.
async fn check_holds(
    client: &Client,
    ledger: &Ledger,
    lookups: usize,
    audit: &mut LedgerAudit,
) -> Result<(), Failure> {
    let ended =
        |hold: &&Entry| matches!(hold.last_state, LastState::Confirmed | LastState::Released);
    let count = ledger.holds.iter().filter(ended).count();
    let stride = count.div_ceil(lookups.max(1)).max(1);
    let mut holds = ledger.holds.iter().filter(ended).step_by(stride).cloned();
    let mut readers = JoinSet::new();
    loop {
        while readers.len() < READERS
            && let Some(hold) = holds.next()
        {
            let client = client.clone();
            let name = ledger.trips[hold.trip as usize].clone();
            readers.spawn(async move {
                let found = match TripId::new(&name) {
                    Ok(trip) => client
                        .get_hold(&trip, hold.hold)
                        .await
                        .map(|found| (found.state(), found.seats.len())),
                    Err(error) => Err(Error::from(error)),
                };
                (hold, found)
            });
        }
        let Some(read) = readers.join_next().await else { return Ok(()) };
        let (hold, found) = read.map_err(|error| Failure::new(error.to_string()))?;
        audit.looked_up += 1;
        match find_mismatch(&hold, found) {
            Ok(None) => {}
            Ok(Some(what)) => {
                let trip = &ledger.trips[hold.trip as usize];
                audit.violation(format!("trip {trip}: hold {}: {what}", hold.hold));
            }
            Err(error) => audit.note_unchecked(format!("hold {}: {error}", hold.hold)),
        }
    }
}

/// Describes the mismatch, if any, between a ledger entry and its lookup result.
fn find_mismatch(
    hold: &Entry,
    found: Result<(HoldState, usize), Error>,
) -> Result<Option<String>, Error> {
    let (state, seats) = match found {
        Ok(found) => found,
        // Released holds are retained for a limited time; bookings are permanent.
        Err(error)
            if error.code() == Code::UnknownHold && hold.last_state == LastState::Released =>
        {
            return Ok(None);
        }
        Err(Error::Refused(refusal)) => {
            return Ok(Some(format!("was acknowledged but is missing: {refusal}")));
        }
        Err(error) => return Err(error),
    };
    Ok(match (hold.last_state, state) {
        (LastState::Confirmed, HoldState::Confirmed) if seats == hold.seats.len() => None,
        (LastState::Confirmed, HoldState::Confirmed) => {
            Some(format!("was confirmed with {} seats but has {seats}", hold.seats.len()))
        }
        (LastState::Confirmed, state) => {
            Some(format!("was confirmed but is {}", state.as_str_name()))
        }
        (_, HoldState::Held | HoldState::Paying | HoldState::Confirmed) => {
            Some(format!("was released but is {}", state.as_str_name()))
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use client_sdk::ids::HoldId;
    use client_sdk::pb::Problem;

    fn hold(last_state: LastState) -> Entry {
        Entry {
            trip: 0,
            hold: HoldId::from_u128(1).unwrap(),
            seats: vec![4],
            legs: None,
            last_state,
            held_at: 1,
            reacquired: false,
        }
    }

    #[test]
    fn a_booking_must_still_be_one_with_all_its_seats() {
        let confirmed = hold(LastState::Confirmed);
        assert_eq!(find_mismatch(&confirmed, Ok((HoldState::Confirmed, 1))).unwrap(), None);
        for bad in [(HoldState::Confirmed, 0), (HoldState::Expired, 1), (HoldState::Released, 1)] {
            assert!(find_mismatch(&confirmed, Ok(bad)).unwrap().is_some());
        }
        let gone = || Err(Error::from(Problem::new(Code::UnknownHold, "unknown")));
        assert!(find_mismatch(&confirmed, gone()).unwrap().is_some());
        assert_eq!(find_mismatch(&hold(LastState::Released), gone()).unwrap(), None);
    }

    #[test]
    fn a_released_hold_owns_nothing() {
        let released = hold(LastState::Released);
        assert_eq!(find_mismatch(&released, Ok((HoldState::Released, 0))).unwrap(), None);
        assert!(find_mismatch(&released, Ok((HoldState::Held, 1))).unwrap().is_some());
        let down = Err(Error::Unavailable { message: String::new() });
        assert!(find_mismatch(&released, down).is_err());
    }
}
