//! What the plan of a restore tells the operator. `planner.rs` and `notes.rs` decide the contents.
//!
//! # Example
//! Ann had 1A when the trip was deleted, and Bob has bought it since. If the earlier booking is
//! preferred, her item `Returns` to 1A. His `Moves` to 1B, and is later and a conflict, but no
//! loss.

use std::collections::BTreeSet;
use std::fmt;

use proto::ids::{BuyerId, HoldId, Timestamp};

use crate::seat_map::model::{Claim, Layout, Places, Refusal, Seating, TripChange};

/// A hold, booking, block or waiting party that has changed since the backup, or that the restore
/// changes. A split booking has one for each segment, unless it has had a ride.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PlanItem {
    /// Its id.
    pub id: HoldId,
    /// What it is.
    pub kind: ItemKind,
    /// Its buyer.
    pub buyer: BuyerId,
    /// The caller's order number.
    pub reference: String,
    /// What the restore does with it.
    pub action: ItemAction,
    /// Whether its places were chosen after the first command that the restore undoes.
    pub is_later: bool,
    /// Whether it cannot have the places that it chose.
    pub is_conflict: bool,
    /// Whether it ends, shrinks, is displaced, gets other times or stays ended against its owner's
    /// will.
    pub is_loss: bool,
    /// The places that it has, or had last.
    pub from: Vec<String>,
    /// Its places afterwards.
    pub to: Vec<String>,
    /// The cause of a conflict or loss.
    pub reason: &'static str,
}

/// An effect of a restore on the trip as a whole.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PlanNote {
    /// The log time of the command that it undoes, if it is about one.
    pub at: Option<Timestamp>,
    /// What happens.
    pub text: String,
    /// Whether it needs the operator's consent.
    pub is_loss: bool,
}

/// The kind of a [`PlanItem`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ItemKind {
    /// A booking.
    Booking,
    /// A hold that is not confirmed.
    Hold,
    /// A block.
    Block,
    /// A party on the waitlist.
    Waitlist,
}

/// What a restore does with a [`PlanItem`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ItemAction {
    /// It is live, and the restore ends it.
    Ends,
    /// It has ended, and cannot return.
    Lost,
    /// It is live, and gets other places.
    Moves,
    /// It becomes live again.
    Returns,
    /// It is live, and keeps its places.
    Stays,
    /// It was cancelled on its own, and does not return.
    StaysCancelled,
}

impl ItemKind {
    /// Its name in lower case.
    pub fn name(self) -> &'static str {
        match self {
            Self::Booking => "booking",
            Self::Hold => "hold",
            Self::Block => "block",
            Self::Waitlist => "waitlist",
        }
    }

    pub(super) fn of(claim: &Claim, is_unpaid: bool) -> Self {
        if claim.is_block {
            Self::Block
        } else if is_unpaid {
            Self::Hold
        } else {
            Self::Booking
        }
    }
}

impl ItemAction {
    /// Its name in snake case.
    pub fn name(self) -> &'static str {
        match self {
            Self::Ends => "ends",
            Self::Lost => "lost",
            Self::Moves => "moves",
            Self::Returns => "returns",
            Self::Stays => "stays",
            Self::StaysCancelled => "stays_cancelled",
        }
    }

    /// Whether the restore changes the item.
    pub fn is_change(self) -> bool {
        matches!(self, Self::Ends | Self::Moves | Self::Returns)
    }
}

impl PlanItem {
    pub(super) fn new(claim: &Claim, kind: ItemKind, action: ItemAction) -> Self {
        Self {
            reference: claim.options.reference.clone(),
            ..Self::without_places(claim.id, &claim.buyer, kind, action)
        }
    }

    pub(super) fn without_places(
        id: HoldId,
        buyer: &BuyerId,
        kind: ItemKind,
        action: ItemAction,
    ) -> Self {
        Self {
            id,
            kind,
            buyer: buyer.clone(),
            reference: String::new(),
            action,
            is_later: false,
            is_conflict: false,
            is_loss: matches!(action, ItemAction::Ends | ItemAction::Lost),
            from: Vec::new(),
            to: Vec::new(),
            reason: "",
        }
    }
}

/// Why a trip cannot be restored.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum PlanError {
    /// The trip's changes do not continue its backup.
    ChangesMissing,
    /// The changes do not end at the trip's present state. Read both again.
    Outdated,
    /// The trip was already cancelled at the time of the backup.
    CancelledInBackup,
    /// The trip is cancelled, which is final for this incarnation.
    Cancelled,
    /// The policy in the backup would archive the trip at once.
    DueForArchiving,
    /// One step would move this many records, which do not fit in a request.
    TooManyMoves(usize),
    /// A trial of the steps was refused.
    Refused(Refusal),
    /// The backup was made while a restore of the trip was unfinished.
    HalfRestored,
    /// A restore is unfinished, and began from an earlier backup than this one.
    LaterThanUnfinished,
    /// A sale or waiting party is in a zone that an update has merged. It needs a mapping.
    MergedZone {
        /// The zone after the update.
        zone: String,
        /// The zones of the backup that it replaced.
        origins: Vec<String>,
    },
    /// An entry of the operator's zone mapping is wrong, for this reason.
    InvalidMapping(String),
}

impl fmt::Display for PlanError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ChangesMissing => f.write_str("the change feed does not continue the backup"),
            Self::Outdated => f.write_str("the change feed does not end at the trip's state"),
            Self::CancelledInBackup => f.write_str("the trip is cancelled in the backup"),
            Self::Cancelled => f.write_str("the trip is cancelled"),
            Self::DueForArchiving => f.write_str("the trip is over and would be archived at once"),
            Self::TooManyMoves(count) => write!(f, "{count} bookings cannot move in one command"),
            Self::Refused(refusal) => refusal.fmt(f),
            Self::HalfRestored => f.write_str("the backup has the trip only half restored"),
            Self::LaterThanUnfinished => {
                f.write_str("its unfinished restore began from an earlier backup")
            }
            Self::MergedZone { zone, origins } => write!(
                f,
                "an update merged {} into {zone}, which has later sales or waiting parties",
                origins.join(" and ")
            ),
            Self::InvalidMapping(why) => write!(f, "cannot map {why}"),
        }
    }
}

impl std::error::Error for PlanError {}

impl From<Refusal> for PlanError {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

/// Places by name, as the feed follows them across updates.
#[derive(Clone, Debug, Default)]
pub(super) struct NamedPlaces {
    /// Empty for general admission.
    pub(super) seats: BTreeSet<String>,
    /// Set only for general admission.
    zone: String,
    pub(super) count: u32,
}

impl NamedPlaces {
    pub(super) fn of(layout: &Layout, places: &Places) -> Self {
        let seats = places.seats().iter().map(|seat| layout.seats()[seat.index()].name.to_string());
        let zone = match places {
            Places::Quantity { zone, .. } => layout.zones()[zone.index()].name.to_string(),
            Places::Seats(_) => String::new(),
        };
        Self { seats: seats.collect(), zone, count: places.count() }
    }

    /// The sum of several segments.
    pub(super) fn of_all(layout: &Layout, segments: &[Seating]) -> Self {
        let mut all = Self::default();
        segments.iter().for_each(|one| all.add(Self::of(layout, &one.places)));
        all
    }

    pub(super) fn of_change(one: &TripChange) -> Self {
        let names = one.names.iter().cloned();
        let count = one.change.places.count();
        match one.change.places {
            Places::Seats(_) => Self { seats: names.collect(), count, ..Self::default() },
            Places::Quantity { .. } => Self { zone: names.collect(), count, ..Self::default() },
        }
    }

    pub(super) fn add(&mut self, more: Self) {
        self.seats.extend(more.seats);
        self.zone = more.zone;
        self.count += more.count;
    }

    pub(super) fn remove(&mut self, freed: &Self) {
        // An update can have renamed its zone.
        if !freed.zone.is_empty() {
            self.zone.clone_from(&freed.zone);
        }
        self.seats.retain(|seat| !freed.seats.contains(seat));
        self.count = self.count.saturating_sub(freed.count);
    }

    /// The places of these names in a layout.
    pub(super) fn find(&self, layout: &Layout) -> Option<Places> {
        if self.seats.is_empty() {
            return Some(Places::Quantity {
                zone: layout.find_zone(&self.zone)?,
                count: self.count,
            });
        }
        let seats = self.seats.iter().map(|name| layout.seat_named(name));
        Some(Places::Seats(seats.collect::<Option<BTreeSet<_>>>()?.into_iter().collect()))
    }

    /// The seat names, or one text for a quantity.
    pub(super) fn texts(&self) -> Vec<String> {
        if self.seats.is_empty() && self.count > 0 {
            return vec![format!("{} × {}", self.count, self.zone)];
        }
        self.seats.iter().cloned().collect()
    }
}
