//! The waitlist, in the model. It is scanned before and after every command, so a scan that the
//! seat map skips shows as a missing offer.

use proto::ids::{Fence, HoldId, Legs, Timestamp};
use seatgrid_actors::seat_map::*;

use super::access::require;
use super::model::Model;
use super::rules::resolved;

/// A waiting party.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) hold: HoldId,
    /// In canonical form.
    pub(crate) request: HoldBest,
    pub(crate) options: HoldOptions,
}

impl Model {
    /// Returns the position in the queue.
    pub(crate) fn join(&mut self, join: &Join) -> Result<u32, Refusal> {
        let position = self.waitlist.iter().position(|entry| entry.hold == join.hold);
        if position.is_some() || self.items.iter().any(|item| item.id == join.hold) {
            return Ok(position.map_or(0, |index| index as u32 + 1));
        }
        let CommandBody::HoldBest(request) =
            self.canonical(&CommandBody::HoldBest(join.request.clone()))?
        else {
            unreachable!("the canonical form has the same kind")
        };
        let entry = Entry { hold: join.hold, request, options: join.options.clone() };
        match self.offer(&entry) {
            Ok(_) => return Ok(0),
            Err(Refusal::InsufficientStock { .. } | Refusal::NotAdjacent { .. }) => {}
            Err(refusal) => return Err(refusal),
        }
        let HoldBest { buyer, quantity, zone, .. } = &entry.request;
        let layout = &self.open.layout;
        let could_fit = self.zones().any(|number| {
            let is_numbered = layout.zone(number).unwrap().kind == ZoneKind::Numbered;
            let is_named = *zone == Some(ZoneRef::Number(number));
            match is_numbered {
                true => (is_named || zone.is_none()) && layout.capacity(number) >= *quantity,
                false => is_named,
            }
        });
        require(could_fit, RejectionCode::InvalidArgument)?;
        let own = self.waitlist.iter().filter(|other| other.request.buyer == *buyer);
        self.check_buyer(buyer, quantity + own.map(|other| other.request.quantity).sum::<u32>())?;
        self.waitlist.push(entry);
        Ok(self.waitlist.len() as u32)
    }

    pub(crate) fn leave(&mut self, hold: HoldId) -> Result<(), Refusal> {
        match self.waitlist.iter().position(|entry| entry.hold == hold) {
            Some(index) => drop(self.waitlist.remove(index)),
            None => self.end(self.alive(hold)?, HoldState::Released),
        }
        Ok(())
    }

    pub(crate) fn scan_waitlist(&mut self) {
        let ends = ["NO_BOARDING", "NO_ALIGHTING", "MAX_PER_HOLD_EXCEEDED", "BUYER_REQUIRED"];
        for mut entry in std::mem::take(&mut self.waitlist) {
            if self.channels.iter().all(|channel| channel.name != entry.options.channel) {
                entry.options.channel.clear();
            }
            self.waives_buyer_id = self.v8;
            let offer = self.offer(&entry);
            self.waives_buyer_id = false;
            let stays = match offer {
                Ok(_) => false,
                // A party whose ride is over keeps its position.
                Err(Refusal::SaleClosed) => !self.is_closed_by_seller(resolved(entry.request.legs)),
                Err(refusal) => !ends.contains(&refusal.code()),
            };
            if stays {
                self.waitlist.push(entry);
            }
        }
    }

    /// Tries the entry as an ordinary hold.
    fn offer(&mut self, Entry { hold, request, options }: &Entry) -> Outcome {
        self.options = options.clone();
        let HoldBest { buyer, quantity, zone, legs, ttl_ms, .. } = request.clone();
        if let Some(zone) = zone.filter(|zone| self.general_admission(zone).is_ok()) {
            return self
                .hold_quantity(*hold, &HoldQuantity { buyer, zone, quantity, legs, ttl_ms });
        }
        let real = self.offers.get(hold).cloned().ok_or(Refusal::UnknownHold).map(|places| {
            let fence = Fence::default();
            let expires_at = Timestamp::default();
            Reply::Held(Grant { hold: *hold, fence, expires_at, legs: resolved(legs), places })
        });
        self.hold_best(*hold, request, &real)
    }

    /// Follows stops and zones by name. Generated updates keep the zones and the limits of a TTL.
    pub(crate) fn renumber_waitlist(&mut self, old: &Open) {
        let new = &self.open;
        let stop = |number: u16| {
            let name = &old.stops[usize::from(number)].name;
            new.stops.iter().position(|stop| stop.name == *name).map(|at| at as u16)
        };
        self.waitlist.retain_mut(|Entry { request, .. }| {
            if let Some(ZoneRef::Number(zone)) = &mut request.zone {
                *zone = new.layout.zone_named(&old.layout.zone(*zone).unwrap().name).unwrap();
            }
            let legs = resolved(request.legs);
            let Some((from, to)) = stop(legs.from()).zip(stop(legs.to())) else { return false };
            request.legs = Span::Legs(Legs::new(from, to).unwrap());
            true
        });
    }
}
