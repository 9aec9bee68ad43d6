//! Human-readable refusal messages. Programs should use the code and fields instead.

use std::fmt::{self, Display};

use super::limits::MAX_OTHER_ZONES;
use super::refusal::{BatchFault, Class, Refusal, SeatRef, Taken};
use super::refusal_cause::{Cause, Misfits, PatchFault, PatchFaultKind};
use super::rule_scope::RuleSet;
use crate::collections::InlineVec;

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::IdReused => f.write_str("the id was used before for another command"),
            Self::Rejected(rejection) => match &rejection.cause {
                Some(cause) => cause.fmt(f),
                None => f.write_str(&rejection.message),
            },
            Self::BatchInvalid(fault) => fault.fmt(f),
            Self::InBatch { place, refusal } => {
                write!(f, "command {place} of the batch: {refusal}")
            }
            Self::TripNotFound => f.write_str("the trip is not on sale"),
            Self::TripExists => f.write_str("the trip is on sale already"),
            Self::InvalidLayout(fault) => fault.fmt(f),
            Self::InvalidTrip(fault) => fault.fmt(f),
            Self::UnknownSeat(SeatRef::Number(seat)) => write!(f, "there is no seat number {seat}"),
            Self::UnknownSeat(SeatRef::Name(name)) => write!(f, "there is no seat {name}"),
            Self::UnknownZone { zone } => write!(f, "there is no zone {zone}"),
            Self::WrongZone { zone, general_admission: true } => {
                write!(f, "zone {zone} is sold by quantity, not by seat")
            }
            Self::WrongZone { zone, .. } => {
                write!(f, "zone {zone} is sold by seat, not by quantity")
            }
            Self::DuplicateSeat { seat } => write!(f, "seat number {seat} is named twice"),
            Self::InvalidQuantity { quantity, min, max } => {
                write!(f, "quantity {quantity} is outside the allowed range of {min} to {max}")
            }
            Self::InvalidLegs { legs, last } => {
                write!(f, "the legs {legs} go beyond the last stop, which is {last}")
            }
            Self::NoBoarding { stop } => write!(f, "boarding is not allowed at stop {stop}"),
            Self::NoAlighting { stop } => write!(f, "alighting is not allowed at stop {stop}"),
            Self::InvalidTtl { ttl_ms, min_ms, max_ms } => {
                write!(
                    f,
                    "duration {ttl_ms} ms is outside the allowed range of {min_ms} to {max_ms} ms"
                )
            }
            Self::SaleClosed => f.write_str("the sale is over"),
            Self::SaleNotOpen { opens_at } => write!(f, "the sale begins at {opens_at}"),
            Self::TripFrozen => f.write_str("sales for the trip are temporarily suspended"),
            Self::MaxPerHoldExceeded { requested, max } => {
                write!(f, "quantity {requested} exceeds the limit of {max} per hold")
            }
            Self::BuyerRequired => f.write_str("the trip's per-buyer limit requires a buyer id"),
            Self::MaxPerBuyerExceeded { has, requested, max } => {
                write!(f, "buyer limit exceeded: has {has}, requested {requested}, limit {max}")
            }
            _ => self.fmt_about_hold(f),
        }
    }
}

impl std::error::Error for Refusal {}

impl Refusal {
    /// Formats refusals about holds and availability.
    fn fmt_about_hold(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownHold => f.write_str("the hold does not exist or is no longer retained"),
            Self::UnknownBlock => f.write_str("there is no such block, or it was lifted"),
            Self::HoldConfirmed { fence } => write!(f, "the hold is a booking, fence {fence}"),
            Self::HoldReleased => f.write_str("the hold was released"),
            Self::HoldCancelled => f.write_str("the booking was cancelled"),
            Self::HoldFenced { fence } => write!(f, "stale fence; the current one is {fence}"),
            Self::HoldExpired { expired_at, winners } => {
                write!(f, "the hold expired at {expired_at}")?;
                write_winners(f, winners)
            }
            Self::HoldLost { expired_at, winners } => {
                write!(f, "the hold expired at {expired_at} and cannot get its places back")?;
                write_winners(f, winners)
            }
            Self::HoldNotConfirmed => f.write_str("the hold is not a booking"),
            Self::NotInHold { seat: Some(seat) } => {
                write!(f, "seat number {seat} is not part of the hold")
            }
            Self::NotInHold { seat: None } => f.write_str("the hold has no places of that kind"),
            Self::HoldCapReached { until } => {
                write!(f, "the hold cannot be extended beyond {until}")
            }
            Self::SeatsTaken(taken) => taken.fmt(f),
            Self::InsufficientStock { zone: None, requested, available } => write!(
                f,
                "no single zone has enough seats: {requested} requested, at most {available} available"
            ),
            Self::InsufficientStock { requested, available, .. } => {
                write!(f, "not enough places: {requested} requested, at most {available} available")
            }
            Self::NotAdjacent { requested, longest } => write!(
                f,
                "not enough adjacent seats: {requested} requested, at most {longest} available"
            ),
            other => f.write_str(other.code()),
        }
    }
}

fn write_winners(
    f: &mut fmt::Formatter<'_>,
    winners: &InlineVec<proto::ids::Fence, 3>,
) -> fmt::Result {
    for (at, fence) in winners.iter().enumerate() {
        write!(f, "{}{fence}", if at == 0 { "; now owned by fence " } else { ", " })?;
    }
    Ok(())
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NamesChanged(()) => {
                f.write_str("the trip's seats, zones or stops have changed since it was read")
            }
            Self::RestoreOutdated(()) => {
                f.write_str("the trip has changed since the plan, or another restore has begun")
            }
            Self::RestoreMalformed(()) => f.write_str("the step of the restore is malformed"),
            Self::TooManyDepartedStops(stops) => {
                write!(f, "departed_stops: the trip has only {stops} stops")
            }
            Self::Unseated(()) => f.write_str(
                "the ride is over and its places were in an earlier vehicle; it can end only as a whole",
            ),
            Self::BareLegs(()) => f.write_str(
                "the trip's stops have changed, so legs alone are ambiguous; name both stops, or \
                 read the trip and send its names id as if_names",
            ),
            Self::ResetsRules(bits) => write!(
                f,
                "the update would reset rules that the trip has set; name the rules to change in \
                 rule_fields. It leaves out {}",
                Vec::from_iter(RuleSet(*bits).names()).join(", ")
            ),
            Self::RevisionDiffers(revision) => {
                write!(f, "the booking has changed since it was read; its revision is {revision}")
            }
            Self::DoNotFit(misfits) => misfits.fmt(f),
            Self::MayHaveRun(()) => f.write_str(
                "the trip's times have passed; say whether it ran, with ran or not_departed",
            ),
            Self::DisplacedFirst(()) => f.write_str(
                "the places that the batch frees go to displaced bookings first; send the \
                 commands one by one",
            ),
            Self::InvalidPatch(fault) => fault.fmt(f),
            Self::TooManyOtherZones(()) => {
                write!(f, "other_zones: at most {MAX_OTHER_ZONES} are allowed")
            }
            Self::InvalidBlock(()) => f.write_str(
                "block: it needs either seats or a zone and a quantity, on legs that are not past",
            ),
            Self::NoPlaces(()) => {
                f.write_str("the booking has no place; cancel it as a whole or by quantity")
            }
            Self::BeingExchanged(()) => {
                f.write_str("another exchange of the booking is being confirmed")
            }
            Self::SharesIntoQuota(()) => f.write_str(
                "an exchange cannot move a kept or blocked place into a channel's quota; \
                 choose other places or another channel",
            ),
            Self::SeatsOfDisplaced(()) => {
                f.write_str("the booking is displaced; replace it as a whole or by quantity")
            }
            Self::ExchangeTooLarge(()) => f.write_str(
                "the new places overlap too many segments or blocks; exchange fewer at once",
            ),
            Self::SharesPlaces(()) => f.write_str(
                "the exchange shares places with the old booking; release it and hold other ones",
            ),
            Self::Suspended(reason) => write!(f, "the ride is off sale: {reason}"),
            Self::SalesPaused(()) => f.write_str(
                "the sale is paused while passengers are rebooked; retry with the same id",
            ),
        }
    }
}

impl fmt::Display for Misfits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { count, only_shortened, first, reason } = self;
        write!(f, "holds, bookings or blocks would not fit ({count}), such as {first}: {reason}")?;
        f.write_str("; set displace to keep the bookings")?;
        if only_shortened == count {
            f.write_str(", shorten_rides to allow only shorter rides")?;
        }
        f.write_str(", or force to end those that get no place")
    }
}

impl fmt::Display for PatchFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let problem = match self.kind() {
            PatchFaultKind::UnknownStop => "the trip does not call at this stop",
            PatchFaultKind::AmbiguousStop => "the trip calls there more than once; add its index",
            PatchFaultKind::WithStops => "it cannot be combined with stops",
            PatchFaultKind::Repeated => "an earlier patch is for the same stop",
            PatchFaultKind::OutOfOrder => "its times are before an earlier time of the trip",
        };
        write!(f, "stop_patches[{}]: {problem}", self.place)
    }
}

impl fmt::Display for Taken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("taken:")?;
        for blocking in &self.blocking {
            write!(f, " seat number {} on {} ({})", blocking.seat, blocking.legs, blocking.state)?;
        }
        if let Some(retry_at) = self.retry_at {
            write!(f, "; retry at {retry_at}")?;
        }
        for (at, seat) in self.alternatives.iter().enumerate() {
            write!(f, "{}{seat}", if at == 0 { "; free nearby: seat number " } else { ", " })?;
        }
        Ok(())
    }
}

impl fmt::Display for Class {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Held => "held",
            Self::Paying => "paying",
            Self::Sold => "sold",
            Self::Blocked => "blocked",
        })
    }
}

impl fmt::Display for BatchFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Size { commands } => write!(
                f,
                "the batch has {commands} commands, 1 to {} are allowed",
                super::limits::MAX_BATCH
            ),
            Self::NotAllowed { place } => {
                write!(f, "command {place} cannot be part of a batch")
            }
            Self::DuplicateId { place } => {
                write!(f, "command {place} has an id that the batch used before")
            }
        }
    }
}
