//! Decides whether a party has exactly one side of its exchange booked.

use client_sdk::ids::HoldId;
use client_sdk::pb::{GetHoldResponse, HoldState};

/// The seats of a party, before and after any exchange.
pub(super) const PARTY_SIZE: usize = 2;

/// An answer that says how an exchange ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Told {
    pub(super) id: HoldId,
    pub(super) is_confirmed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Old,
    Exchanged,
    Rebooked,
}

/// `holds` are the party's live holds and bookings on all trips. The error may pass, as long as an
/// exchange is being confirmed.
pub(super) fn judge(
    ticket: HoldId,
    told: &[Told],
    holds: &[GetHoldResponse],
) -> Result<Side, String> {
    // No party begins a payment, so such a hold is pinned.
    if holds.iter().any(|it| it.state() == HoldState::Paying) {
        return Err("it is still being confirmed".to_owned());
    }
    let bookings = Vec::from_iter(holds.iter().filter(|it| it.state() == HoldState::Confirmed));
    let seats: usize = bookings.iter().map(|it| it.seats.len()).sum();
    if seats != PARTY_SIZE {
        return Err(format!("{seats} seats are booked for a party of {PARTY_SIZE}"));
    }
    for Told { id, is_confirmed } in told {
        match (is_confirmed, bookings.iter().any(|it| it.hold_id == id.as_bytes()[..])) {
            (true, false) => return Err(format!("{id} was confirmed, but is not booked")),
            (false, true) => return Err(format!("{id} was refused or released, but is booked")),
            _ => {}
        }
    }
    let new = Vec::from_iter(bookings.into_iter().filter(|it| it.hold_id != ticket.as_bytes()[..]));
    let links = match new[..] {
        [] => return Ok(Side::Old),
        [only] => only.exchange.as_ref(),
        _ => return Err("two competing exchanges are both booked".to_owned()),
    };
    match links {
        Some(links) if links.replaces.iter().any(|old| old.hold_id == ticket.as_bytes()[..]) => {
            Ok(if links.rebooked { Side::Rebooked } else { Side::Exchanged })
        }
        _ => Err("the new booking does not name the old one".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use client_sdk::pb::{BookingLink, ExchangeLinks};

    use super::*;

    const TICKET: u128 = 1;

    fn id(number: u128) -> HoldId {
        HoldId::from_u128(number).unwrap()
    }

    /// Each hold is given by its number, state and count of seats.
    fn verdict(told: &[(u128, bool)], holds: &[(u128, HoldState, usize)]) -> Result<Side, String> {
        let hold = |&(number, state, seats): &(u128, HoldState, usize)| {
            let old = BookingLink {
                hold_id: id(TICKET).as_bytes().to_vec().into(),
                ..Default::default()
            };
            let links = ExchangeLinks { replaces: vec![old], ..Default::default() };
            GetHoldResponse {
                hold_id: id(number).as_bytes().to_vec().into(),
                state: state.into(),
                seats: vec!["1".to_owned(); seats],
                exchange: (number != TICKET).then(|| links.into()),
                ..Default::default()
            }
        };
        let told = told.iter().map(|&(number, is_confirmed)| Told { id: id(number), is_confirmed });
        judge(id(TICKET), &Vec::from_iter(told), &Vec::from_iter(holds.iter().map(hold)))
    }

    #[test]
    fn exactly_one_side_is_booked_as_the_answers_said() {
        use HoldState::{Confirmed, Held, Paying};
        let old = (TICKET, Confirmed, 2);
        let new = (2, Confirmed, 2);
        assert_eq!(verdict(&[], &[old, (2, Held, 2)]), Ok(Side::Old));
        assert_eq!(verdict(&[(2, true), (3, false)], &[new]), Ok(Side::Exchanged));
        assert_eq!(verdict(&[], &[(TICKET, Confirmed, 1), (2, Confirmed, 1)]), Ok(Side::Exchanged));
        for (result, cause) in [
            (verdict(&[], &[old, new]), "4 seats"),
            (verdict(&[], &[]), "0 seats"),
            (verdict(&[], &[old, (2, Paying, 2)]), "still being confirmed"),
            (verdict(&[(2, true)], &[old]), "is not booked"),
            (verdict(&[(2, false)], &[new]), "but is booked"),
            (verdict(&[], &[(2, Confirmed, 1), (3, Confirmed, 1)]), "both booked"),
        ] {
            assert!(result.as_ref().is_err_and(|why| why.contains(cause)), "{cause}: {result:?}");
        }
    }
}
