//! Checks a booking that is to be loaded, and converts it to the holds that would have sold it.

use proto::ids::BuyerId;

use super::arguments::{Seats, ZoneRef};
use super::command::CommandBody;
use super::invalid_option::InvalidOption;
use super::limits::{MAX_SEAT_NAME_BYTES, MAX_SEATS_PER_HOLD, MAX_SEGMENTS, MAX_ZONE_NAME_BYTES};
use super::load::{Load, LoadSegment};
use super::operations::{Hold, HoldQuantity};
use super::options::HoldOptions;

fn invalid(field: &'static str, reason: &'static str) -> InvalidOption {
    InvalidOption { field, reason: reason.into() }
}

impl Load {
    /// Checks its shape, and that it is within the limits of the log.
    pub fn validate(&self) -> Result<(), InvalidOption> {
        self.holds().map(drop)
    }

    /// For each segment, the hold that would have sold it.
    pub(crate) fn holds(&self) -> Result<Vec<CommandBody>, InvalidOption> {
        self.check_options()?;
        self.check_segments()?;
        self.segments.iter().map(|segment| self.hold(segment)).collect()
    }

    /// The other options would skip a rule, or belong to a bundle or to the seat map itself.
    fn check_options(&self) -> Result<(), InvalidOption> {
        let HoldOptions { reference, channel, fare_class, entitlements, .. } = self.options.clone();
        let kept =
            HoldOptions { reference, channel, fare_class, entitlements, ..HoldOptions::default() };
        if kept != self.options {
            return Err(invalid("options", "do not apply to a loaded booking"));
        }
        Ok(())
    }

    fn check_segments(&self) -> Result<(), InvalidOption> {
        if !(1..=MAX_SEGMENTS).contains(&self.segments.len()) {
            return Err(invalid("segments", "a booking has 1 to 8 segments"));
        }
        for pair in self.segments.windows(2) {
            let [earlier, later] = pair else { continue };
            if self.conditions.names_stops() {
                return Err(invalid("segments", "cannot be combined with stops"));
            }
            if earlier.to == 0 || later.to == 0 || earlier.to != later.from {
                return Err(invalid("segments", "each must begin where the one before it ends"));
            }
            if earlier.seats.is_empty() || earlier.seats.len() != later.seats.len() {
                return Err(invalid("segments", "all must have the same number of seats"));
            }
        }
        Ok(())
    }

    fn hold(&self, segment: &LoadSegment) -> Result<CommandBody, InvalidOption> {
        let buyer = BuyerId::new(&self.buyer).or(Err(invalid("buyer_id", "is not valid")))?;
        let legs = segment.span().ok_or_else(|| invalid("legs", "must end after they begin"))?;
        let names = &segment.seats;
        let has_zone = !self.zone.is_empty();
        let is_general_admission = has_zone || self.quantity > 0;
        if names.is_empty() != is_general_admission {
            return Err(invalid("seats", "give either seats, or a zone and a quantity"));
        }
        let hold = if is_general_admission {
            if !has_zone || self.zone.len() > MAX_ZONE_NAME_BYTES {
                return Err(invalid("zone", "is missing or too long"));
            }
            let zone = ZoneRef::Name(self.zone.as_str().into());
            let quantity = self.quantity;
            CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms: 0 })
        } else {
            if names.len() > MAX_SEATS_PER_HOLD as usize {
                return Err(invalid("seats", "are too many for one booking"));
            }
            if names.iter().any(|name| name.len() > MAX_SEAT_NAME_BYTES) {
                return Err(invalid("seats", "a name is too long"));
            }
            let seats = Seats::Names(names.iter().map(|name| name.as_str().into()).collect());
            CommandBody::Hold(Hold { buyer, seats, legs, ttl_ms: 0 })
        };
        hold.with_options(self.options.clone())?.with_conditions(self.conditions.clone())
    }
}
