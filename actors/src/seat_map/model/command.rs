//! Seat map commands, as programs build them. They run in the form of `borrowed.rs`.

use std::sync::Arc;

use proto::commands::CommandKind;
use proto::ids::{BuyerId, CommandId, Fence, HoldId, Timestamp};

use super::arguments::{Adjacent, Note, Part, Seats, Span, Stock, ZoneRef};
use super::attributes::Attributes;
use super::conditions::Conditions;
use super::manage::Manage;
use super::open::{LatePolicy, Open};
use super::options::{HoldOptions, InvalidOption};

/// A command with its idempotency key.
#[derive(Clone, Debug, PartialEq)]
pub struct Command {
    /// The id that a retry repeats. For [`Hold`], [`HoldBest`], [`HoldQuantity`] and [`Block`] it
    /// is also the id of the hold or block that the command makes.
    pub id: CommandId,
    /// The operation and its arguments.
    pub body: CommandBody,
}

/// The operation and its arguments.
#[derive(Clone, Debug, PartialEq)]
pub enum CommandBody {
    /// Put a trip on sale.
    Open(Arc<Open>),
    /// Hold seats that the caller names.
    Hold(Hold),
    /// Hold seats that the seat map chooses.
    HoldBest(HoldBest),
    /// Hold places of a general-admission zone.
    HoldQuantity(HoldQuantity),
    /// Postpone a hold's expiry.
    Extend(Extend),
    /// Pin a hold while its payment runs.
    BeginPayment(BeginPayment),
    /// Turn a hold into a booking.
    Confirm(Confirm),
    /// Give a hold's seats back.
    Release(Release),
    /// Give a booking's seats back, all or some.
    Cancel(Cancel),
    /// Change seats of a hold or booking in one step.
    Swap(Swap),
    /// Take free seats out of sale.
    Block(Block),
    /// Put blocked seats back on sale.
    Unblock(Unblock),
    /// Suspend sales until [`CommandBody::Thaw`]. Confirm and release still work.
    Freeze,
    /// Resume sales.
    Thaw,
    /// Close sales permanently.
    CloseSales,
    /// Expire everything due at the command's log time. Not deduplicated.
    Expire,
    /// Expire due holds, and move idempotency entries that finished before a cutoff out of memory.
    /// Not deduplicated.
    Forget {
        /// The cutoff, in log time.
        before: Timestamp,
    },
    /// Expire holds early. Intended for testing; the booking service never initiates it.
    ExpireNow(ExpireNow),
    /// Several commands, all or none. They are bounded, have distinct ids and are not batches.
    Batch(Vec<Command>),
    /// A command with optional fields; see [`CommandBody::with_options`].
    WithOptions(Box<WithOptions>),
    /// A management command.
    Manage(Box<Manage>),
}

/// A command with its validated options and conditions, of which at least one is set.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct WithOptions {
    pub(crate) base: CommandBody,
    pub(crate) options: HoldOptions,
    pub(crate) conditions: Conditions,
}

impl CommandBody {
    /// Attaches options to a hold, or `override_rules` to a swap. Empty options leave the command,
    /// and its fingerprint, unchanged.
    pub fn with_options(self, options: HoldOptions) -> Result<Self, InvalidOption> {
        if options.is_empty() {
            return Ok(self);
        }
        if matches!(self, Self::WithOptions(_)) {
            return Err(InvalidOption::not_a_hold());
        }
        options.borrowed().validate_for(self.kind())?;
        let conditions = Conditions::default();
        Ok(Self::WithOptions(Box::new(WithOptions { base: self, options, conditions })))
    }

    /// Attaches stops to a hold, after its options, or a fence to a cancel. Empty conditions leave
    /// the command unchanged.
    pub fn with_conditions(self, conditions: Conditions) -> Result<Self, InvalidOption> {
        if conditions.is_empty() {
            return Ok(self);
        }
        conditions.validate_for(self.kind())?;
        Ok(Self::WithOptions(Box::new(match self {
            Self::WithOptions(with) => WithOptions { conditions, ..*with },
            base => WithOptions { base, options: HoldOptions::default(), conditions },
        })))
    }

    /// Requires the trip to have this [names id](Open::names_id), after the options were attached.
    /// 0 removes the requirement.
    pub fn if_names(self, names_id: u64) -> Result<Self, InvalidOption> {
        let conditions = Conditions { if_names: names_id, ..self.conditions().clone() };
        match self {
            Self::WithOptions(with) => with.base.with_options(with.options)?,
            base => base,
        }
        .with_conditions(conditions)
    }

    /// Its conditions; empty if it has none.
    pub fn conditions(&self) -> &Conditions {
        if let Self::WithOptions(with) = self { &with.conditions } else { Conditions::NONE }
    }

    /// The command without its options.
    pub fn base(&self) -> &Self {
        if let Self::WithOptions(with) = self { &with.base } else { self }
    }

    pub(crate) fn base_mut(&mut self) -> &mut Self {
        if let Self::WithOptions(with) = self { &mut with.base } else { self }
    }

    /// The management command, if this is one.
    pub fn manage(&self) -> Option<&Manage> {
        if let Self::Manage(manage) = self.base() { Some(manage) } else { None }
    }

    /// Whether the command pays for or ends a hold or booking. These go first under overload.
    #[must_use]
    pub fn is_checkout(&self) -> bool {
        self.borrowed().is_checkout()
    }

    /// Its row in the command table.
    #[doc(hidden)]
    #[inline]
    pub fn kind(&self) -> CommandKind {
        self.borrowed().kind()
    }

    /// Whether this is shard maintenance, which has no waiting client and is not deduplicated.
    #[inline]
    pub fn is_upkeep(&self) -> bool {
        self.borrowed().is_upkeep()
    }

    /// Whether a retry gets the first outcome. Other commands may safely run again.
    #[inline]
    pub fn is_deduplicated(&self) -> bool {
        self.borrowed().is_deduplicated()
    }
}

/// Expires one hold or all holds immediately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExpireNow {
    /// The hold, or `None` for all live holds.
    pub hold: Option<HoldId>,
}

/// Holds the named seats on the legs, all or none.
#[derive(Clone, Debug, PartialEq)]
pub struct Hold {
    /// The buyer.
    pub buyer: BuyerId,
    /// The seats, at least one, none twice.
    pub seats: Seats,
    /// The legs on which to hold them.
    pub legs: Span,
    /// Time to live in milliseconds; 0 takes the trip's default.
    pub ttl_ms: u64,
}

/// Holds the best available seats, as ranked in `commands/selection/choose.rs`.
#[derive(Clone, Debug, PartialEq)]
pub struct HoldBest {
    /// The buyer.
    pub buyer: BuyerId,
    /// How many seats: 1 to [`super::limits::MAX_BEST_QUANTITY`].
    pub quantity: u32,
    /// The zone, or `None` for the best numbered zone that fits. A party never spans zones.
    pub zone: Option<ZoneRef>,
    /// Attributes that every seat must have.
    pub required: Attributes,
    /// Attributes that are preferred.
    pub wanted: Attributes,
    /// Attributes that no seat may have.
    pub avoided: Attributes,
    /// Whether the seats must be side by side.
    pub adjacent: Adjacent,
    /// The legs on which to hold them.
    pub legs: Span,
    /// Time to live in milliseconds; 0 takes the trip's default.
    pub ttl_ms: u64,
}

/// Holds a quantity of general-admission places.
#[derive(Clone, Debug, PartialEq)]
pub struct HoldQuantity {
    /// The buyer.
    pub buyer: BuyerId,
    /// The zone; it must be general admission.
    pub zone: ZoneRef,
    /// How many places: at least 1.
    pub quantity: u32,
    /// The legs on which to hold them.
    pub legs: Span,
    /// Time to live in milliseconds; 0 takes the trip's default.
    pub ttl_ms: u64,
}

/// Extends a hold to `ttl_ms` from now, up to the trip's hold cap. Never shortens it.
#[derive(Clone, Debug, PartialEq)]
pub struct Extend {
    /// The hold.
    pub hold: HoldId,
    /// Time to live from now in milliseconds; 0 takes the trip's default.
    pub ttl_ms: u64,
}

/// Extends a hold to the end of a payment window, up to the trip's hold cap. Never shortens it.
#[derive(Clone, Debug, PartialEq)]
pub struct BeginPayment {
    /// The hold.
    pub hold: HoldId,
    /// Payment window from now in milliseconds; 0 takes the trip's longest.
    pub window_ms: u64,
}

/// Turns a hold into a booking.
#[derive(Clone, Debug, PartialEq)]
pub struct Confirm {
    /// The hold.
    pub hold: HoldId,
    /// The fencing number that the caller was granted; `None` skips the comparison.
    pub fence: Option<Fence>,
    /// What to do when the hold has expired; `None` takes the trip's policy.
    pub late: Option<LatePolicy>,
}

/// Gives a hold's seats back before it expires.
#[derive(Clone, Debug, PartialEq)]
pub struct Release {
    /// The hold.
    pub hold: HoldId,
}

/// Gives back seats of a booking.
#[derive(Clone, Debug, PartialEq)]
pub struct Cancel {
    /// The booking's hold id.
    pub hold: HoldId,
    /// Which of its seats.
    pub part: Part,
}

/// Gives seats of a hold or booking back and takes as many others on the same legs, in one step.
#[derive(Clone, Debug, PartialEq)]
pub struct Swap {
    /// The hold or booking.
    pub hold: HoldId,
    /// The fencing number that the caller was granted; `None` skips the comparison.
    pub fence: Option<Fence>,
    /// Seats to free. Each must belong to the hold.
    pub give: Seats,
    /// Seats to take, all free; as many as are given back.
    pub take: Seats,
}

/// Takes free seats out of sale. The command's id names the block.
#[derive(Clone, Debug, PartialEq)]
pub struct Block {
    /// What to take out of sale.
    pub stock: Stock,
    /// The legs covered.
    pub legs: Span,
    /// The reason for the block, shown in seat lookups.
    pub note: Note,
}

/// Puts seats of a block back on sale.
#[derive(Clone, Debug, PartialEq)]
pub struct Unblock {
    /// The id of the command that made the block.
    pub block: HoldId,
    /// Which of its seats.
    pub part: Part,
}
