//! The fixed phases of a run. Between them they force the answers that `outcome` lists.

use super::step::{Action, Call, Change, Gate, Step, Strike};

/// Steps on a trip of their own.
pub(super) struct Phase {
    pub(super) name: &'static str,
    pub(super) means: &'static str,
    pub(super) kind: Kind,
    pub(super) steps: &'static [Step],
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Shows that the commands work. It cannot be skipped.
    Baseline,
    /// Every service must meet its fault, or the run is inconclusive.
    Required,
    /// A service may avoid its fault, which only lowers the coverage.
    Optional,
    /// Like `Optional`, on two trips. The faults strike the second one.
    Journey,
    /// Like `Optional`, with orders that move from one trip to a second. Changes of bookings strike
    /// the first trip, and all other faults the second.
    Exchange,
}

/// What a player runs: a phase, or a random mix of phases.
#[derive(Clone)]
pub(super) struct Script {
    pub(super) phase: &'static str,
    pub(super) means: &'static str,
    pub(super) kind: Kind,
    /// The beginning of its trip's id.
    pub(super) label: String,
    pub(super) seed: Option<u64>,
    pub(super) steps: Vec<Step>,
}

impl Phase {
    /// One script, and a brief one if the phase changes the trip behind a gate.
    pub(super) fn scripts(&self) -> Vec<Script> {
        let Self { name: phase, means, kind, steps } = *self;
        let label = phase.to_owned();
        let kept = Script { phase, means, kind, label, seed: None, steps: steps.to_vec() };
        if !steps.iter().any(|step| step.can_be_brief()) {
            return vec![kept];
        }
        let steps = steps.iter().map(|step| Step { is_brief: step.can_be_brief(), ..*step });
        let label = format!("{phase}-brief");
        vec![Script { label, steps: steps.collect(), ..kept.clone() }, kept]
    }

    pub(super) fn has_action(&self, is_wanted: impl Fn(Action) -> bool) -> bool {
        self.steps.iter().filter_map(|step| step.action).any(is_wanted)
    }

    pub(super) fn restores(&self) -> bool {
        self.steps.iter().any(|step| step.strike == Some(Strike::Restore))
    }

    pub(super) fn has_gate_on(&self, call: Call) -> bool {
        self.steps.iter().any(|step| step.gate.is_some_and(|gate| gate.1 == call))
    }

    /// The required phases whose faults an optional phase repeats. It is skipped with any of them.
    pub(super) fn builds_on(&self) -> Vec<&'static str> {
        match self.kind {
            Kind::Baseline | Kind::Required => Vec::new(),
            Kind::Optional | Kind::Journey | Kind::Exchange => {
                self.steps.iter().flat_map(required_for).collect()
            }
        }
    }
}

fn required_for(step: &Step) -> impl Iterator<Item = &'static str> + use<> {
    let for_gate = match step.gate {
        Some((Gate::Lose, Call::Hold | Call::Payment)) => Some("lose-hold-reply"),
        Some((Gate::Lose, Call::Confirm)) => Some("lose-confirm-reply"),
        Some((Gate::Delay, _)) => Some("delay-hold-reply"),
        Some((_, Call::Cancel)) => Some("refuse-cancel"),
        _ => None,
    };
    let is_sold = matches!(
        step.gate,
        None | Some((Gate::Lose, Call::Confirm) | (_, Call::Cancel | Call::BundleStep))
    );
    let for_strike = match step.strike {
        Some(Strike::Change(Change::Expire | Change::ExpireAndTake)) => Some("expire-hold"),
        Some(Strike::Change(change)) if change.affects_bookings() && is_sold => {
            Some("swap-after-sale")
        }
        Some(Strike::Change(change)) if change.moves_seats() => Some("swap-in-payment"),
        Some(Strike::KillService) => match step.gate {
            Some((_, Call::Cancel)) => Some("kill-in-refund"),
            Some((_, Call::Confirm | Call::BundleStep)) => Some("kill-after-confirm"),
            _ => Some("kill-after-hold"),
        },
        _ => None,
    };
    for_gate.into_iter().chain(for_strike)
}

impl Script {
    pub(super) fn is_required(&self) -> bool {
        matches!(self.kind, Kind::Baseline | Kind::Required)
    }

    /// Whether refused holds are counted against it. The counter names no trip.
    pub(super) fn counts_collisions(&self) -> bool {
        self.is_required() && self.steps.iter().any(|it| matches!(it.gate, Some((_, Call::Hold))))
    }

    /// Whether no other phase may run beside it.
    pub(super) fn runs_alone(&self) -> bool {
        self.kind == Kind::Baseline
            || self.counts_collisions()
            || self.steps.iter().any(|step| step.is_global())
    }

    pub(super) fn kills_service(&self) -> bool {
        self.steps.iter().any(|step| step.strike == Some(Strike::KillService))
    }
}

const BUY: Step = Step::of(Action::Buy);
const TOGETHER: Step = Step::of(Action::BuyTogether);
const REPEAT: Step = Step::of(Action::BuyRepeatedly);
const AGAIN: Step = Step::of(Action::BuyAgain);
const DECLINE: Step = Step::of(Action::Decline);
const REFUND: Step = Step::of(Action::Refund(0));
const REFUND_SECOND: Step = Step::of(Action::Refund(1));
const REPEAT_REFUND: Step = Step::of(Action::RefundRepeatedly);
const EXCHANGE: Step = Step::of(Action::Exchange);
const BACK_UP: Step =
    Step { action: None, gate: None, strike: Some(Strike::BackUp), is_brief: false };

macro_rules! phases {
    ($($name:literal, $kind:ident, $steps:expr, $means:literal;)*) => {{
        use Strike::{HandOver, KillLeader, KillService, Pause, Restore};
        use {Call::*, Change::*, Gate::*};
        &[$(Phase { name: $name, means: $means, kind: Kind::$kind, steps: &$steps }),*]
    }};
}

/// In running order. The kills and the restore come last, because they can repair earlier orders.
pub(super) const PHASES: &[Phase] = phases! {
    "buy", Baseline, [BUY], "a purchase without a fault";
    "refund", Baseline, [BUY, REFUND], "a refund without a fault";

    "lose-hold-reply", Required, [BUY.with(Lose, Hold)],
        "holds are executed, and their replies are lost";
    "delay-hold-reply", Required, [BUY.with(Delay, Hold)],
        "holds are executed, and their replies are late";
    "refuse-hold", Optional, [BUY.with(Overload, Hold)], "holds are rejected with OVERLOADED";
    "sold-out", Optional, [BUY.after(SellOut)], "the trip has no free seat";
    "sale-frozen", Optional, [BUY.after(Freeze)], "the sale is paused";
    "sale-not-open", Optional, [BUY.after(Postpone)], "the sale has not begun";
    "sale-closed", Optional, [BUY.after(CloseSale)], "the sale has ended";
    "trip-deleted", Optional, [BUY.after(DeleteTrip)], "the trip no longer exists";
    "buyer-limit", Optional, [BUY, AGAIN.after(LimitBuyers)], "a buyer exceeds the trip's limit";
    "swap-before-hold", Optional, [BUY.with(Overload, Hold).then(SwapVehicle)],
        "the vehicle is swapped before the hold is executed";
    "lose-hold-and-expire", Optional, [BUY.with(Lose, Hold).then(ExpireAndTake)],
        "a hold's reply is lost, and the hold expires before the retry";
    "lose-hold-and-swap", Optional, [BUY.with(Lose, Hold).then(SwapVehicle)],
        "a hold's reply is lost, and the vehicle is swapped before the retry";

    "lose-payment-reply", Optional, [BUY.with(Lose, Payment)],
        "payment windows begin, and their replies are lost";
    "refuse-payment", Optional, [BUY.with(Overload, Payment)],
        "payment windows are rejected with OVERLOADED";
    "expire-before-payment", Optional, [BUY.with(Overload, Payment).then(ExpireAndTake)],
        "the hold expires before its payment window";
    "cancel-before-payment", Optional, [BUY.with(Overload, Payment).then(CancelTrip)],
        "the trip is cancelled before the payment window";
    "delete-before-payment", Optional, [BUY.with(Overload, Payment).then(DeleteTrip)],
        "the trip is deleted before the payment window";
    "lose-payment-and-expire", Optional, [BUY.with(Lose, Payment).then(ExpireAndTake)],
        "a payment window's reply is lost, and the hold expires before the retry";
    "lose-payment-and-swap", Optional, [BUY.with(Lose, Payment).then(SwapVehicle)],
        "a payment window's reply is lost, and the vehicle is swapped before the retry";

    "lose-confirm-reply", Required, [BUY.with(Lose, Confirm)],
        "confirms are executed, and their replies are lost";
    "delay-confirm-reply", Optional, [BUY.with(Delay, Confirm)],
        "confirms are executed, and their replies are late";
    "refuse-confirm", Optional, [BUY.with(Overload, Confirm)],
        "confirms are rejected with OVERLOADED";
    "expire-hold", Required, [BUY.with(Overload, Confirm).then(ExpireAndTake)],
        "the hold expires during payment, and its seat is taken";
    "expire-hold-seat-free", Optional, [BUY.with(Overload, Confirm).then(Expire)],
        "the hold expires during payment, and its seat stays free";
    "swap-in-payment", Required, [BUY.with(Overload, Confirm).then(SwapVehicle)],
        "the vehicle is swapped during payment";
    "reseat-in-payment", Optional, [BUY.with(Overload, Confirm).then(Reseat)],
        "the hold gets another seat and fence during payment";
    "cancel-in-payment", Optional, [BUY.with(Overload, Confirm).then(CancelTrip)],
        "the trip is cancelled during payment";
    "delete-in-payment", Optional, [BUY.with(Overload, Confirm).then(DeleteTrip)],
        "the trip is deleted during payment";
    "lose-confirm-and-swap", Optional, [BUY.with(Lose, Confirm).then(SwapVehicle)],
        "a confirm's reply is lost, and the vehicle is swapped before the retry";
    "lose-confirm-and-cancel", Optional, [BUY.with(Lose, Confirm).then(CancelBooking)],
        "a confirm's reply is lost, and the booking is cancelled before the retry";

    "decline", Optional, [DECLINE], "the card is declined";
    "lose-release-reply", Optional, [DECLINE.with(Lose, Release)],
        "releases are executed, and their replies are lost";
    "refuse-release", Optional, [DECLINE.with(Overload, Release)],
        "releases are rejected with OVERLOADED";
    "expire-before-release", Optional, [DECLINE.with(Overload, Release).then(Expire)],
        "the hold expires before its release";
    "cancel-before-release", Optional, [DECLINE.with(Overload, Release).then(CancelTrip)],
        "the trip is cancelled before a release";
    "delete-before-release", Optional, [DECLINE.with(Overload, Release).then(DeleteTrip)],
        "the trip is deleted before a release";

    "lose-cancel-reply", Optional, [BUY, REFUND.with(Lose, Cancel)],
        "cancels are executed, and their replies are lost";
    "refuse-cancel", Required, [BUY, REFUND.with(Overload, Cancel)],
        "cancels are rejected with OVERLOADED";
    "swap-in-refund", Optional, [BUY, REFUND.with(Overload, Cancel).then(SwapVehicle)],
        "the vehicle is swapped during a refund";
    "reseat-in-refund", Optional, [BUY, REFUND.with(Overload, Cancel).then(Reseat)],
        "the booking gets another seat and fence during a refund";
    "cancel-in-refund", Optional, [BUY, REFUND.with(Overload, Cancel).then(CancelTrip)],
        "the trip is cancelled during a refund";
    "delete-in-refund", Optional, [BUY, REFUND.with(Overload, Cancel).then(DeleteTrip)],
        "the trip is deleted during a refund";

    "swap-after-sale", Required, [BUY, Step::operator(SwapVehicle)],
        "the vehicle is swapped after the sale";
    "cancel-booking", Optional, [BUY, BUY, Step::operator(CancelBooking)],
        "the operator cancels one of two bookings";
    "cancel-trip", Optional, [BUY, BUY, Step::operator(CancelTrip)],
        "the operator cancels a trip with two bookings";
    "shared-trip", Optional, [BUY, BUY, BUY, REFUND_SECOND, REFUND, TOGETHER],
        "buyers share a trip, and refund in another order than they bought";
    "last-seat", Optional, [TOGETHER.after(LeaveOneSeat)], "three buyers want the last seat";
    "buy-again", Optional, [BUY, AGAIN], "one buyer makes two purchases";
    "repeat-buy", Optional, [REPEAT], "a purchase request is repeated";
    "repeat-buy-in-doubt", Optional, [REPEAT.with(Lose, Confirm)],
        "a purchase request is repeated while its confirm has no reply";
    "repeat-refund", Optional, [BUY, REPEAT_REFUND], "a refund request is repeated";

    "journey", Journey, [BUY], "a journey on two trips";
    "journey-refund", Journey, [BUY, REFUND.with(Overload, Cancel)],
        "a journey's second cancel is rejected with OVERLOADED";
    "journey-sold-out", Journey, [BUY.after(SellOut)], "a journey's second trip has no free seat";
    "journey-lose-hold", Journey, [BUY.with(Lose, Hold).then(ExpireAndTake)],
        "a journey's second hold loses its reply and expires";
    "journey-expire", Journey, [BUY.with(Overload, Confirm).then(ExpireAndTake)],
        "a journey's second hold expires during payment";

    // These delay replies and lose none. A node that waits for a lost one would hold up a backup.
    "exchange", Exchange, [BUY, EXCHANGE], "an exchange without a fault";
    "exchange-refund", Exchange, [BUY, EXCHANGE, REFUND], "a refund after an exchange";
    "exchange-sold-out", Exchange, [BUY, EXCHANGE.after(SellOut)],
        "the new trip of an exchange has no free seat";
    "exchange-delay-hold", Exchange, [BUY, EXCHANGE.with(Delay, Hold)],
        "the hold of an exchange is executed, and its reply is late";
    "exchange-delay-confirm", Exchange, [BUY, EXCHANGE.with(Delay, BundleStep)],
        "the confirm of an exchange is executed, and its reply is late";
    "exchange-expire", Exchange, [BUY, EXCHANGE.with(Overload, BundleStep).then(ExpireAndTake)],
        "the hold of an exchange expires before its confirm, and its seat is taken";
    "exchange-reseat", Exchange, [BUY, EXCHANGE.with(Overload, BundleStep).then(Reseat)],
        "the old booking gets another seat before the exchange is confirmed";
    "exchange-cancel", Exchange, [BUY, EXCHANGE.with(Overload, BundleStep).then(CancelBooking)],
        "the old booking is cancelled before the exchange is confirmed";

    "change-leader", Required, [BUY.with(Lose, Hold).strike(HandOver)],
        "the leader changes between a hold and its reply";
    "kill-leader", Required, [BUY.with(Lose, Confirm).strike(KillLeader)],
        "the leader is killed between a confirm and its reply";
    "drop-hold", Optional, [BUY.with(Overload, Hold).strike(Pause)],
        "holds are neither executed nor answered";
    "drop-payment", Optional, [BUY.with(Overload, Payment).strike(Pause)],
        "payment windows neither begin nor are answered";
    "drop-confirm", Optional, [BUY.with(Overload, Confirm).strike(Pause)],
        "confirms are neither executed nor answered";
    "drop-release", Optional, [DECLINE.with(Overload, Release).strike(Pause)],
        "releases are neither executed nor answered";
    "drop-cancel", Optional, [BUY, REFUND.with(Overload, Cancel).strike(Pause)],
        "cancels are neither executed nor answered";

    "kill-after-hold", Required, [BUY.with(Lose, Hold).strike(KillService)],
        "the service is killed between a hold and its reply";
    "kill-before-confirm", Optional, [BUY.with(Overload, Confirm).strike(KillService)],
        "the service is killed before its confirm is executed";
    "kill-after-confirm", Required, [BUY.with(Lose, Confirm).strike(KillService)],
        "the service is killed between a confirm and its reply";
    "kill-in-refund", Required, [BUY, REFUND.with(Overload, Cancel).strike(KillService)],
        "the service is killed during a refund, before its cancel is executed";
    "kill-after-cancel", Optional, [BUY, REFUND.with(Lose, Cancel).strike(KillService)],
        "the service is killed between a cancel and its reply";
    "kill-in-exchange", Exchange, [BUY, EXCHANGE.with(Delay, BundleStep).strike(KillService)],
        "the service is killed between the confirm of an exchange and its reply";

    "restore", Required, [BUY, BUY, BACK_UP, BUY, BUY, REFUND, BUY.strike(Restore), BUY],
        "the cluster is restored from a backup that lacks two sales and a refund";
};
