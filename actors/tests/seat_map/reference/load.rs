//! Loaded bookings: their generator and their rules in the model. `cases/load.rs` has split
//! bookings, channels and updates.

use proto::ids::{BuyerId, CommandId, HoldId, Legs, SeatNo, ZoneNo};
use seatgrid_actors::seat_map::*;

use super::model::Model;
use super::rules::{numbers, resolved};

/// The general-admission zone of the generated trip.
const FLOOR: ZoneNo = ZoneNo::new(1);

/// A load of random places under `new_id`, or one that has the id of an earlier record. That one
/// usually has the record's places too.
pub(crate) fn command(luck: u32, new_id: CommandId, map: &SeatMap, sent: &[Command]) -> Command {
    let pick = |shift: u32, count: usize| (luck >> shift) as usize % count;
    let records = sent.iter().rev().filter_map(|command| map.view().hold(command.id.into()));
    let earlier = records.filter(|record| record.places.count() > 0).nth(pick(0, 6));

    let layout = map.layout();
    let leg_count = map.trip().leg_count();
    let from = pick(4, leg_count.into()) as u16;
    let to = from + 1 + pick(10, (leg_count - from).into()) as u16;
    let mut legs = Legs::new(from, to).unwrap();
    let mut buyer = BuyerId::default();
    let mut places = match pick(16, 4) {
        0 => Places::Quantity { zone: FLOOR, count: 1 + pick(18, 3) as u32 },
        _ => Places::Seats(vec![SeatNo::new(pick(18, layout.seats().len()) as u32)].into()),
    };
    if let Some(record) = &earlier
        && pick(24, 4) > 0
    {
        legs = record.legs;
        buyer = record.buyer.clone();
        places = record.places.clone();
    }

    let mut load = Load::default();
    load.buyer = buyer.as_str().to_owned();
    if let Places::Quantity { zone, count } = places {
        load.zone = layout.zone(zone).unwrap().name.to_string();
        load.quantity = count;
    }
    let names = places.seats().iter().map(|&seat| layout.seat(seat).unwrap().name.to_string());
    load.segments = vec![LoadSegment::new(names.collect(), Span::Legs(legs))];
    let id = earlier.map_or(new_id, |record| record.id.into());
    Command { id, body: Manage::Load(Box::new(load)).into() }
}

/// The hold that would have sold the booking.
fn as_hold(load: &Load) -> CommandBody {
    let buyer = BuyerId::new(&load.buyer).unwrap();
    let segment = &load.segments[0];
    let legs = segment.span().unwrap();
    if segment.seats.is_empty() {
        let zone = ZoneRef::Name(load.zone.as_str().into());
        let quantity = load.quantity;
        return CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms: 0 });
    }
    let seats = Seats::Names(segment.seats.iter().map(|name| name.as_str().into()).collect());
    CommandBody::Hold(Hold { buyer, seats, legs, ttl_ms: 0 })
}

impl Model {
    pub(crate) fn load(&mut self, id: CommandId, load: &Load) -> Outcome {
        if self.cancelled {
            return Err(Refusal::SaleClosed);
        }
        let body = as_hold(load);
        let (buyer, places, span) = match self.canonical(&body)? {
            CommandBody::Hold(hold) => {
                (hold.buyer, Places::Seats(numbers(&hold.seats).into()), hold.legs)
            }
            CommandBody::HoldQuantity(hold) => {
                let zone = self.general_admission(&hold.zone)?;
                (hold.buyer, Places::Quantity { zone, count: hold.quantity }, hold.legs)
            }
            _ => unreachable!("the canonical form has the same kind"),
        };
        let legs = resolved(span);
        let hold = HoldId::from(id);

        if self.items.iter().all(|item| item.id != hold) {
            if self.has_answer(id) {
                return Err(Refusal::IdReused);
            }
            self.check_room(&places, legs)?;
            self.options = HoldOptions::default();
            let ttl_ms = self.open.rules.ttl_default_ms;
            let reply = self.grant(hold, &buyer, places.clone(), legs, ttl_ms);
            self.note_made_by(Command { id, body }, reply);
        }
        let at = match self.known(hold) {
            Err(Refusal::UnknownHold) => return Err(Refusal::IdReused),
            known => known?,
        };
        let item = self.items[at].clone();
        let has_other_buyer = !buyer.is_anonymous() && buyer != item.buyer;
        if has_other_buyer || item.places != places || item.legs != legs {
            return Err(Refusal::IdReused);
        }
        if item.state == HoldState::Sold {
            return Err(Refusal::HoldConfirmed { fence: item.fence });
        }
        if item.state == HoldState::Expired {
            self.check_room(&places, legs)?;
            self.items[at].fence = self.pos.into();
            self.items[at].finished_at = None;
        }
        self.items[at].state = HoldState::Sold;
        let mut receipt = Receipt::default();
        receipt.fence = self.items[at].fence.get();
        Ok(Reply::Managed(receipt))
    }

    /// The only rule for a loaded booking: nobody else has its places.
    fn check_room(&self, places: &Places, legs: Legs) -> Result<(), Refusal> {
        let Places::Quantity { zone, count: requested } = *places else {
            return self.check_free(places.seats(), legs);
        };
        let available = (legs.from()..legs.to()).map(|leg| self.free(zone, leg)).min().unwrap();
        if requested > available {
            return Err(Refusal::InsufficientStock { zone: Some(zone), requested, available });
        }
        Ok(())
    }
}
