//! What the cluster can answer to each command, and which step forces which answer.

use std::fmt;

use client_sdk::pb::Code;

use super::step::{Call, Change, Gate, Step, Strike};

/// A result of a command, other than a prompt success.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    UnknownExecuted,
    UnknownNotExecuted,
    Replayed,
    Superseded,
    Overloaded,
    Refused(Code),
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::UnknownExecuted => "unknown_executed",
            Self::UnknownNotExecuted => "unknown_not_executed",
            Self::Replayed => "replayed",
            Self::Superseded => "superseded",
            Self::Overloaded => "OVERLOADED",
            Self::Refused(code) => code.as_str_name().trim_start_matches("CODE_"),
        })
    }
}

/// Every outcome of a command.
pub(super) fn all(call: Call) -> Vec<Outcome> {
    use Outcome::*;
    let mut all = vec![UnknownExecuted, UnknownNotExecuted, Replayed, Overloaded];
    // A command that ends its hold is never superseded.
    all.extend((!matches!(call, Call::Release | Call::Cancel)).then_some(Superseded));
    all.extend(refusals(call).iter().copied().map(Refused));
    all
}

fn refusals(call: Call) -> &'static [Code] {
    use Code::*;
    match call {
        Call::Hold => &[
            SeatTaken,
            InsufficientStock,
            NotAdjacent,
            MaxPerBuyerExceeded,
            MaxPerHoldExceeded,
            BuyerRequired,
            SaleNotOpen,
            SaleClosed,
            TripFrozen,
            NoBoarding,
            NoAlighting,
            TripNotFound,
            UnknownSeat,
            UnknownZone,
            WrongZone,
            IdReused,
            NotEntitled,
            WrongChannel,
            VersionMismatch,
            ClassClosed,
            SelectionRule,
            NamesChanged,
        ],
        Call::Payment => &[
            TripNotFound,
            UnknownHold,
            HoldExpired,
            HoldReleased,
            HoldConfirmed,
            HoldCancelled,
            HoldCapReached,
        ],
        Call::Confirm => &[
            TripNotFound,
            UnknownHold,
            HoldExpired,
            HoldReleased,
            HoldConfirmed,
            HoldCancelled,
            HoldLost,
            HoldFenced,
        ],
        Call::Release => {
            &[TripNotFound, UnknownHold, HoldExpired, HoldReleased, HoldConfirmed, HoldCancelled]
        }
        Call::Cancel => &[
            TripNotFound,
            UnknownSeat,
            UnknownHold,
            HoldExpired,
            HoldReleased,
            HoldCancelled,
            HoldFenced,
            HoldNotConfirmed,
            NotInHold,
            NamesChanged,
        ],
        Call::BundleStep => &[],
    }
}

/// The outcomes that a step can force. Of several refusals, a service gets the one that fits the
/// form of its request.
pub(super) fn forced_by(step: Step) -> Vec<(Call, Outcome)> {
    use Outcome::*;
    let Some((gate, call)) = step.gate else { return Vec::new() };
    if !Call::ALL.contains(&call) {
        return Vec::new();
    }
    let outcomes = match (gate, step.strike) {
        (Gate::Open | Gate::Overload, Some(Strike::Change(change))) => {
            refusals_after(change, call).iter().copied().map(Refused).collect()
        }
        (Gate::Overload, Some(Strike::Pause)) => vec![UnknownNotExecuted],
        (Gate::Overload, _) => vec![Overloaded],
        (Gate::Lose, Some(Strike::Change(_))) => vec![Superseded],
        (Gate::Lose, _) => vec![UnknownExecuted, Replayed],
        (Gate::Open | Gate::Delay, _) => Vec::new(),
    };
    outcomes.into_iter().map(|outcome| (call, outcome)).collect()
}

fn refusals_after(change: Change, call: Call) -> &'static [Code] {
    use Code::*;
    match (change, call) {
        (Change::DeleteTrip, _) => &[TripNotFound],
        (Change::SellOut | Change::LeaveOneSeat, Call::Hold) => &[SeatTaken, InsufficientStock],
        (Change::Freeze, Call::Hold) => &[TripFrozen],
        (Change::Postpone, Call::Hold) => &[SaleNotOpen],
        (Change::CloseSale | Change::CancelTrip, Call::Hold) => &[SaleClosed],
        (Change::LimitBuyers, Call::Hold) => &[MaxPerBuyerExceeded, BuyerRequired],
        (Change::SwapVehicle, Call::Hold | Call::Cancel) => &[UnknownSeat, NamesChanged],
        (Change::ExpireAndTake, Call::Confirm) => &[HoldExpired, HoldLost],
        (Change::Expire | Change::ExpireAndTake, _) => &[HoldExpired],
        (Change::CancelTrip, Call::Cancel) => &[HoldCancelled],
        (Change::CancelTrip, _) => &[HoldReleased],
        (Change::Reseat, Call::Confirm) => &[HoldFenced],
        (Change::Reseat, Call::Cancel) => &[HoldFenced, NotInHold],
        _ => &[],
    }
}

/// The only requests that can get an outcome, if others cannot.
pub(super) fn only_for(outcome: Outcome) -> Option<&'static str> {
    use Code::*;
    let Outcome::Refused(code) = outcome else { return None };
    Some(match code {
        SeatTaken | UnknownSeat | NotInHold => "only for a request that names seats",
        InsufficientStock => "only for HoldBest",
        MaxPerBuyerExceeded => "only for a hold with a buyer id",
        BuyerRequired => "only for a hold without a buyer id",
        NamesChanged => "only for a request with if_names",
        HoldLost => "only for a confirm that reacquires",
        HoldFenced => "only for a request with a fence",
        _ => return None,
    })
}

/// Why no phase forces an outcome.
pub(super) fn why_not_forced(outcome: Outcome) -> Option<&'static str> {
    use Code::*;
    let Outcome::Refused(code) = outcome else { return None };
    Some(match code {
        NotAdjacent | MaxPerHoldExceeded => "a purchase has one seat",
        NoBoarding | NoAlighting | UnknownZone | WrongZone | NotEntitled | WrongChannel
        | VersionMismatch | ClassClosed | SelectionRule => {
            "the trips have one leg, one zone and no restricted seats"
        }
        UnknownHold | HoldCapReached => "a run is too short for it",
        IdReused | HoldExpired | HoldReleased | HoldConfirmed | HoldCancelled
        | HoldNotConfirmed => "only the service's own commands can cause it",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::phase::PHASES;

    #[test]
    fn every_outcome_has_a_phase_or_a_reason() {
        let steps = PHASES.iter().flat_map(|phase| phase.steps);
        let forced = Vec::from_iter(steps.flat_map(|step| forced_by(*step)));
        for call in Call::ALL {
            for outcome in all(call) {
                let is_forced = forced.contains(&(call, outcome));
                assert!(is_forced || why_not_forced(outcome).is_some(), "{call:?} {outcome}");
            }
        }
        for (call, outcome) in forced {
            assert!(all(call).contains(&outcome), "{call:?} {outcome}");
        }
    }

    #[test]
    fn every_refusal_of_the_protocol_is_listed() {
        use Code::*;
        let of_other_commands = [
            TripExists,
            UnknownBlock,
            BookingsAffected,
            CursorExpired,
            GroupFenced,
            MembershipRefused,
            WaitlistFull,
            NotSupported,
        ];
        let invalid_requests = InvalidArgument as i32..=UnknownSeason as i32;
        let numbers = (1..Overloaded as i32).filter(|number| !invalid_requests.contains(number));
        let codes = numbers.filter_map(|number| Code::try_from(number).ok());
        // It says nothing about a command. The phase `restore` requires it instead.
        for code in codes.filter(|code| *code != ClusterClosed) {
            let is_listed = Call::ALL.iter().any(|call| refusals(*call).contains(&code));
            assert_ne!(is_listed, of_other_commands.contains(&code), "{code:?}");
        }
    }
}
