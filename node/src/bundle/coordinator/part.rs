//! What the reply of a trip says about its part of a bundle.

use actors::seat_map::{BundleIntent, BundleMark, BundleStage};
use prost::Message as _;
use proto::pb::{self, Code, HoldState, Problem, RunPartResponse};

#[derive(Clone)]
pub(super) struct Part {
    pub(super) hold: pb::GetHoldResponse,
    pub(super) mark: BundleMark,
    /// The other fields of the reply.
    pub(super) reply: RunPartResponse,
}

impl Part {
    pub(super) fn new(mut reply: RunPartResponse) -> Result<Self, Problem> {
        let mark = BundleMark::decode(&reply.mark[..]).ok().filter(|it| !it.lead_trip.is_empty());
        let plain = || Problem::new(Code::NotSupported, "the hold is not a part of a bundle");
        Ok(Self {
            hold: reply.hold.take().unwrap_or_default(),
            mark: mark.ok_or_else(plain)?,
            reply,
        })
    }

    pub(super) fn is_held(&self) -> bool {
        matches!(self.hold.state(), HoldState::Held | HoldState::Paying)
    }

    /// Whether it is held, and no confirm has reached it.
    pub(super) fn is_open(&self) -> bool {
        self.is_held() && self.mark.stage() == BundleStage::Open
    }

    pub(super) fn is_pinned(&self) -> bool {
        self.is_held() && !self.is_open()
    }

    pub(super) fn is_suspended(&self) -> bool {
        self.is_held() && self.mark.stage() == BundleStage::Suspended
    }

    pub(super) fn is_released(&self) -> bool {
        self.hold.state() == HoldState::Released
    }

    pub(super) fn is_booked(&self) -> bool {
        self.hold.state() == HoldState::Confirmed
    }

    /// Whether it is a booking of the buyer who held it.
    pub(super) fn is_own_booking(&self) -> bool {
        self.is_booked() && !self.reply.transferred
    }

    /// A displaced part counts too: it has a right to places.
    pub(super) fn has_places(&self) -> bool {
        self.is_held() || self.is_booked()
    }

    /// Whether `hold` lists one place for each of its party, in the zones that were sold. After a
    /// disruption it can list none, or only the first of several segments.
    pub(super) fn shows_party(&self) -> bool {
        let listed = self.hold.seats.len() as u32 + self.hold.quantity;
        let is_whole = |ride: &pb::Ride| ride.other_zones.is_empty() && ride.quantity == listed;
        self.hold.segments.is_empty() && self.hold.ride.as_deref().is_none_or(is_whole)
    }

    /// Whether it was sold general admission.
    pub(super) fn is_standing(&self) -> bool {
        let seats = if self.shows_party() { &self.hold.seats } else { &self.reply.granted_seats };
        seats.is_empty()
    }

    /// The zone of general admission that it was sold.
    pub(super) fn sold_zone(&self) -> &str {
        let group = self.hold.ride.as_ref().and_then(|ride| ride.groups.first());
        group.map_or(&self.hold.zone, |group| &group.zone)
    }

    pub(super) fn was_confirmed(&self) -> bool {
        self.is_booked() || self.hold.state() == HoldState::Cancelled
    }

    pub(super) fn proves_commit(&self) -> bool {
        self.was_confirmed() || self.mark.stage() == BundleStage::Committed
    }

    pub(super) fn has(&self, intent: &BundleIntent) -> bool {
        self.mark.intents.contains(intent)
    }
}
