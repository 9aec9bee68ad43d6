//! The phases of a run.
//!
//! A fault does not depend on timing. A [`Gate`] stops the purchase at one command, and the
//! [`Strike`] follows once the cluster has seen that command.

use client_sdk::pb::ChangeKind;

/// One purchase, and the fault that it meets.
pub(super) struct Phase {
    pub(super) name: &'static str,
    pub(super) means: &'static str,
    pub(super) during: Moment,
    pub(super) gate: Option<(Gate, Call)>,
    pub(super) strike: Option<Strike>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Moment {
    Buy,
    /// After a completed purchase.
    Booked,
    Refund,
}

/// An API fault on the phase's trip.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Gate {
    Lose,
    Delay,
    Overload,
}

/// The step of a purchase that a gate affects.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Call {
    Hold,
    Confirm,
    Cancel,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Strike {
    /// Keeps the gate for `fault_ms`.
    Wait,
    Expire,
    SwapVehicle,
    HandOver,
    KillLeader,
    KillService,
}

impl Phase {
    pub(super) fn is_fault(&self) -> bool {
        self.strike.is_some()
    }

    pub(super) fn is_refund(&self) -> bool {
        self.during == Moment::Refund
    }
}

impl Call {
    /// Its names in a fault's scope.
    pub(super) fn commands(self) -> &'static [&'static str] {
        match self {
            Self::Hold => &["hold", "hold_best"],
            Self::Confirm => &["confirm"],
            Self::Cancel => &["cancel"],
        }
    }

    /// The change that shows that it was executed.
    pub(super) fn change(self) -> ChangeKind {
        match self {
            Self::Hold => ChangeKind::Held,
            Self::Confirm => ChangeKind::Confirmed,
            Self::Cancel => ChangeKind::Cancelled,
        }
    }
}

macro_rules! phases {
    ($($name:literal, $during:ident, $gate:expr, $strike:expr, $means:literal;)*) => {{
        use {Call::*, Gate::*, Strike::*};
        &[$(
            Phase { name: $name, means: $means, during: Moment::$during, gate: $gate, strike: $strike }
        ),*]
    }};
}

/// In running order. The kills come last, because a restart can repair earlier orders.
pub(super) const PHASES: &[Phase] = phases! {
    "buy", Buy, None, None, "a purchase without a fault";
    "refund", Refund, None, None, "a refund without a fault";
    "lose-hold-reply", Buy, Some((Lose, Hold)), Some(Wait),
        "holds are executed, and their replies are lost";
    "delay-hold-reply", Buy, Some((Delay, Hold)), Some(Wait),
        "holds are executed, and their replies are late";
    "change-leader", Buy, Some((Lose, Hold)), Some(HandOver),
        "the leader changes between a hold and its reply";
    "lose-confirm-reply", Buy, Some((Lose, Confirm)), Some(Wait),
        "confirms are executed, and their replies are lost";
    "expire-hold", Buy, Some((Overload, Confirm)), Some(Expire),
        "the hold expires during payment, and its seat is taken";
    "swap-in-payment", Buy, Some((Overload, Confirm)), Some(SwapVehicle),
        "the vehicle is swapped during payment";
    "swap-after-sale", Booked, None, Some(SwapVehicle),
        "the vehicle is swapped after the sale";
    "refuse-cancel", Refund, Some((Overload, Cancel)), Some(Wait),
        "cancels are rejected with OVERLOADED";
    "kill-leader", Buy, Some((Lose, Confirm)), Some(KillLeader),
        "the leader is killed between a confirm and its reply";
    "kill-after-hold", Buy, Some((Lose, Hold)), Some(KillService),
        "the service is killed between a hold and its reply";
    "kill-after-confirm", Buy, Some((Lose, Confirm)), Some(KillService),
        "the service is killed between a confirm and its reply";
    "kill-in-refund", Refund, Some((Overload, Cancel)), Some(KillService),
        "the service is killed during a refund, before its cancel is executed";
};
