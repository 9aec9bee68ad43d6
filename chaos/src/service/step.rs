//! The steps of a script.
//!
//! A fault does not depend on timing. A [`Gate`] stops a request at one command, and the
//! [`Strike`] follows once the cluster has seen that command.

use std::fmt;

use client_sdk::pb::ChangeKind;

/// Requests to the service, and the fault that they meet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Step {
    /// Absent if the step is only a strike.
    pub(super) action: Option<Action>,
    pub(super) gate: Option<(Gate, Call)>,
    pub(super) strike: Option<Strike>,
    /// The gate opens right after the strike, so that a service with a short deadline still gets
    /// the answer. Otherwise it stays for `fault_ms`.
    pub(super) is_brief: bool,
}

/// A step that has run.
pub(super) struct Taken {
    pub(super) step: Step,
    /// Why it proves nothing, if it does not.
    pub(super) missed: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Buy,
    /// Several buyers at once.
    BuyTogether,
    /// One request twice at once, and once more afterwards.
    BuyRepeatedly,
    /// Another purchase of the previous buyer.
    BuyAgain,
    Decline,
    /// Refunds the paid order with this index, in the order of purchase.
    Refund(usize),
    RefundRepeatedly,
    /// Moves the newest paid order of the first trip to the second one.
    Exchange,
}

/// An API fault on one trip.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Gate {
    /// Only counts commands. The strike then comes before the action.
    Open,
    Lose,
    Delay,
    Overload,
}

/// A command of a purchase, a refund or an exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Call {
    Hold,
    Payment,
    Confirm,
    Release,
    Cancel,
    /// What a node does on one trip to confirm a bundle. The service does not send it itself.
    BundleStep,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Strike {
    Change(Change),
    HandOver,
    KillLeader,
    /// Stops all nodes behind an [`Gate::Overload`], so that a command is neither answered nor
    /// executed.
    Pause,
    KillService,
    BackUp,
    /// Returns to the last backup. The step's action then meets the closed cluster.
    Restore,
}

/// What the operator does to a trip.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    Expire,
    ExpireAndTake,
    SwapVehicle,
    Reseat,
    CancelBooking,
    CancelTrip,
    DeleteTrip,
    CloseSale,
    SellOut,
    LeaveOneSeat,
    Freeze,
    Postpone,
    LimitBuyers,
}

impl Step {
    pub(super) const fn of(action: Action) -> Self {
        Self { action: Some(action), gate: None, strike: None, is_brief: false }
    }

    pub(super) const fn operator(change: Change) -> Self {
        Self { action: None, gate: None, strike: Some(Strike::Change(change)), is_brief: false }
    }

    pub(super) const fn with(self, gate: Gate, call: Call) -> Self {
        Self { gate: Some((gate, call)), ..self }
    }

    pub(super) const fn strike(self, strike: Strike) -> Self {
        Self { strike: Some(strike), ..self }
    }

    /// Makes the change once the gate has stopped a command.
    pub(super) const fn then(self, change: Change) -> Self {
        self.strike(Strike::Change(change))
    }

    /// Makes the change before the purchase.
    pub(super) const fn after(self, change: Change) -> Self {
        self.with(Gate::Open, Call::Hold).then(change)
    }

    pub(super) fn change(self) -> Option<Change> {
        match self.strike {
            Some(Strike::Change(change)) => Some(change),
            _ => None,
        }
    }

    /// Whether the trip changes while a command is stopped.
    pub(super) fn can_be_brief(self) -> bool {
        self.change().is_some() && self.gate.is_some_and(|(gate, _)| gate != Gate::Open)
    }

    /// Whether its strike also affects other trips.
    pub(super) fn is_global(self) -> bool {
        self.strike.is_some() && self.change().is_none()
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let action = self.action.map(|action| action.text().to_owned());
        let gate = self.gate.and_then(|(gate, call)| gate.text(call));
        let strike = self.strike.map(|strike| strike.text().to_owned());
        let parts = match self.gate {
            None | Some((Gate::Open, _)) => [strike, action, None],
            _ => [action, gate, strike],
        };
        write!(f, "{}", Vec::from_iter(parts.into_iter().flatten()).join(", "))?;
        if self.is_brief { write!(f, " (brief)") } else { Ok(()) }
    }
}

impl Taken {
    /// The step as the service met it. A fault that missed cannot have caused a finding.
    pub(super) fn as_met(&self) -> Step {
        match self.missed {
            Some(_) => Step { gate: None, strike: None, ..self.step },
            None => self.step,
        }
    }
}

impl fmt::Display for Taken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.missed {
            Some(why) => write!(f, "{} (inconclusive: {why})", self.step),
            None => write!(f, "{}", self.step),
        }
    }
}

impl Action {
    pub(super) fn is_refund(self) -> bool {
        matches!(self, Self::Refund(_) | Self::RefundRepeatedly)
    }

    /// Whether it makes an order. The others change one.
    pub(super) fn is_purchase(self) -> bool {
        !self.is_refund() && self != Self::Exchange
    }

    fn text(self) -> &'static str {
        match self {
            Self::Buy => "a purchase",
            Self::BuyTogether => "several purchases at once",
            Self::BuyRepeatedly => "a repeated purchase request",
            Self::BuyAgain => "another purchase of the same buyer",
            Self::Decline => "a purchase with a declined card",
            Self::Refund(_) => "a refund",
            Self::RefundRepeatedly => "a repeated refund request",
            Self::Exchange => "an exchange",
        }
    }
}

impl Gate {
    pub(super) fn text(self, call: Call) -> Option<String> {
        let effect = match self {
            Self::Open => return None,
            Self::Lose => "loses its reply",
            Self::Delay => "gets a late reply",
            Self::Overload => "is rejected with OVERLOADED",
        };
        Some(format!("every {} {effect}", call.name()))
    }
}

impl Call {
    /// Those that a service sends, and whose outcomes the coverage lists.
    pub(super) const ALL: [Self; 5] =
        [Self::Hold, Self::Payment, Self::Confirm, Self::Release, Self::Cancel];

    pub(super) fn name(self) -> &'static str {
        self.commands()[0]
    }

    /// Its names in a fault's scope and in the metrics.
    pub(super) fn commands(self) -> &'static [&'static str] {
        match self {
            Self::Hold => &["hold", "hold_best"],
            Self::Payment => &["begin_payment"],
            Self::Confirm => &["confirm"],
            Self::Release => &["release"],
            Self::Cancel => &["cancel"],
            Self::BundleStep => &["bundle_step"],
        }
    }

    /// The change that shows that it was executed. Some steps of a bundle make none.
    pub(super) fn change(self) -> Option<ChangeKind> {
        Some(match self {
            Self::Hold => ChangeKind::Held,
            Self::Payment => ChangeKind::PaymentBegun,
            Self::Confirm => ChangeKind::Confirmed,
            Self::Release => ChangeKind::Released,
            Self::Cancel => ChangeKind::Cancelled,
            Self::BundleStep => return None,
        })
    }
}

impl Strike {
    pub(super) fn text(self) -> &'static str {
        match self {
            Self::Change(change) => change.text(),
            Self::HandOver => "the leader transfers its leadership",
            Self::KillLeader => "the leader is killed",
            Self::Pause => "all nodes are paused",
            Self::KillService => "the service is killed",
            Self::BackUp => "the cluster is backed up",
            Self::Restore => "the cluster is restored from the backup",
        }
    }
}

impl Change {
    /// Whether the trip sells nothing afterwards.
    pub(super) fn ends_sale(self) -> bool {
        matches!(self, Self::CancelTrip | Self::DeleteTrip | Self::CloseSale)
    }

    pub(super) fn ends_bookings(self) -> bool {
        matches!(self, Self::CancelBooking | Self::CancelTrip | Self::DeleteTrip)
    }

    pub(super) fn moves_seats(self) -> bool {
        matches!(self, Self::SwapVehicle | Self::Reseat)
    }

    /// Whether a service learns from the feed what it does to a finished order.
    pub(super) fn affects_bookings(self) -> bool {
        self.ends_bookings() || self.moves_seats()
    }

    fn text(self) -> &'static str {
        match self {
            Self::Expire => "the hold is expired",
            Self::ExpireAndTake => "the hold is expired, and its seat is blocked",
            Self::SwapVehicle => "the vehicle is swapped",
            Self::Reseat => "the operator moves the party to another seat",
            Self::CancelBooking => "the operator cancels the booking",
            Self::CancelTrip => "the trip is cancelled",
            Self::DeleteTrip => "the trip is deleted",
            Self::CloseSale => "the sale is closed",
            Self::SellOut => "all free seats are blocked",
            Self::LeaveOneSeat => "all free seats but one are blocked",
            Self::Freeze => "the sale is frozen",
            Self::Postpone => "the start of the sale is postponed",
            Self::LimitBuyers => "each buyer is limited to one seat",
        }
    }
}
