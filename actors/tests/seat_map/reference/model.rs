//! The reference model: a linearly scanned list of holds, without indexes or caches so that it is
//! easy to review.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use proto::ids::{BuyerId, CommandId, HoldId, Legs, LogPosition, SeatNo, Timestamp};
use seatgrid_actors::seat_map::limits::{MIN_REMEMBER_MS, MIN_TTL_MS, REMEMBER_MS};
use seatgrid_actors::seat_map::*;

use super::access::require;
use super::choice;
use super::dedup::Answer;
use super::item::{Item, grant_of};
use super::manage_commands::{options_of, overriding};
use super::rules::{check_quantity, check_ttl, numbers, part_of, resolved};
use super::waitlist::Entry;

/// A naive seat map.
#[derive(Clone)]
pub(crate) struct Model {
    pub(crate) open: Arc<Open>,
    pub(crate) items: Vec<Item>,
    /// Answers to commands that made no item.
    pub(crate) answers: Vec<Answer>,
    pub(crate) v3: bool,
    pub(crate) v4: bool,
    pub(crate) v5: bool,
    pub(crate) v8: bool,
    /// Whether the hold that is being decided needs no buyer id, because its party is waiting.
    pub(crate) waives_buyer_id: bool,
    /// The name of the first stop that had each index.
    pub(crate) first_stops: Vec<Box<str>>,
    /// Whether an index has since passed to another stop, or has come back after it was removed.
    pub(crate) has_reused_indexes: bool,
    pub(crate) policy: TripPolicy,
    pub(crate) channels: Vec<Channel>,
    /// The options of the hold that is being decided.
    pub(crate) options: HoldOptions,
    /// The moves of the next update; `None` for an item that does not fit.
    pub(crate) preview: BTreeMap<HoldId, Option<Places>>,
    /// What the next update does to channels and blocks.
    pub(crate) allocations: Vec<AllocationChange>,
    pub(crate) waitlist: Vec<Entry>,
    /// The places that the seat map chose for the offers of the next command.
    pub(crate) offers: BTreeMap<HoldId, Places>,
    /// When each stop's planned time last changed, by name.
    pub(crate) retimed_at: BTreeMap<Box<str>, Timestamp>,
    /// The replies to the swaps of a trade that has been applied, until each has been answered.
    pub(crate) traded: VecDeque<Reply>,
    pub(crate) removed: bool,
    pub(crate) frozen: bool,
    pub(crate) closed: bool,
    pub(crate) cancelled: bool,
    pub(crate) at: Timestamp,
    pub(crate) pos: LogPosition,
}

impl Model {
    pub(crate) fn new(open: Arc<Open>) -> Self {
        Self {
            first_stops: open.stops.iter().map(|stop| stop.name.clone()).collect(),
            has_reused_indexes: false,
            open,
            items: Vec::new(),
            answers: Vec::new(),
            v3: false,
            v4: false,
            v5: false,
            v8: false,
            waives_buyer_id: false,
            allocations: Vec::new(),
            policy: TripPolicy::default(),
            channels: Vec::new(),
            options: HoldOptions::default(),
            preview: BTreeMap::new(),
            waitlist: Vec::new(),
            offers: BTreeMap::new(),
            retimed_at: BTreeMap::new(),
            traded: VecDeque::new(),
            removed: false,
            frozen: false,
            closed: false,
            cancelled: false,
            at: Timestamp::default(),
            pos: LogPosition::default(),
        }
    }

    /// The seat's owners in leg order.
    pub(crate) fn owners(&self, seat: SeatNo) -> Vec<(Legs, HoldId, Class)> {
        let live = self.live().filter(|item| item.places.seats().contains(&seat));
        let mut owners: Vec<_> =
            live.map(|item| (item.legs, item.id, item.state.class().unwrap())).collect();
        owners.sort();
        owners
    }

    pub(crate) fn credit_outage(&mut self, ms: u64) {
        for item in self.items.iter_mut().filter(|item| item.state.can_expire()) {
            item.deadline = item.deadline.plus_ms(ms);
            item.cap_from = item.cap_from.plus_ms(ms);
        }
    }

    pub(crate) fn live(&self) -> impl Iterator<Item = &Item> {
        self.items.iter().filter(|item| item.state.class().is_some())
    }

    /// Applies a command. What a `HoldBest` chose is taken from `real`, if it is the best choice.
    pub(crate) fn apply(
        &mut self,
        at: Timestamp,
        pos: LogPosition,
        command: &Command,
        real: &Outcome,
    ) -> Outcome {
        self.at = at;
        self.pos = pos;
        self.remember(|finished| finished.plus_ms(REMEMBER_MS) > at);
        let mut expired = 0;
        for item in &mut self.items {
            if item.state.can_expire() && item.deadline <= at {
                item.state = HoldState::Expired;
                item.finished_at = Some(at);
                expired += 1;
            }
        }
        self.scan_waitlist();
        // From version 3 on it only spills, which no outcome reveals.
        if let CommandBody::Forget { before } = command.body
            && !self.v3
        {
            self.remember(|finished| finished >= before || at.ms_since(finished) < MIN_REMEMBER_MS);
        }
        if command.body.is_upkeep() {
            return Ok(Reply::Expired { count: expired });
        }
        let outcome = self.answer(command, real);
        self.scan_waitlist();
        outcome
    }

    /// Evicts finished entries whose finish time fails the predicate.
    fn remember(&mut self, remembered: impl Fn(Timestamp) -> bool) {
        self.items.retain(|item| item.finished_at.is_none_or(&remembered));
        self.answers.retain(|answer| remembered(answer.at));
    }

    pub(crate) fn decide(&mut self, id: CommandId, body: &CommandBody, real: &Outcome) -> Outcome {
        self.options = options_of(body);
        match body.base() {
            CommandBody::Manage(manage) => self.manage(manage),
            CommandBody::Hold(hold) => self.hold(id.into(), hold),
            CommandBody::HoldBest(best) => self.hold_best(id.into(), best, real),
            CommandBody::HoldQuantity(hold) => self.hold_quantity(id.into(), hold),
            CommandBody::Block(block) => self.block(id.into(), block),
            CommandBody::Extend(extend) => {
                let rules = self.open.rules.clone();
                check_ttl(extend.ttl_ms, rules.ttl_min_ms, rules.ttl_max_ms)?;
                if self.frozen {
                    return Err(Refusal::TripFrozen);
                }
                let expires_at = self.prolong(extend.hold, extend.ttl_ms, None)?;
                Ok(Reply::Extended { hold: extend.hold, expires_at })
            }
            CommandBody::BeginPayment(pay) => {
                check_ttl(pay.window_ms, MIN_TTL_MS, self.open.rules.payment_window_ms)?;
                let expires_at = self.prolong(pay.hold, pay.window_ms, Some(HoldState::Paying))?;
                Ok(Reply::Paying { hold: pay.hold, expires_at })
            }
            CommandBody::Confirm(confirm) => self.confirm(confirm),
            CommandBody::Release(release) => {
                let at = self.alive(release.hold)?;
                self.end(at, HoldState::Released);
                Ok(Reply::Released { hold: release.hold })
            }
            CommandBody::Cancel(cancel) => {
                let at = self.booked(cancel.hold)?;
                let fence = self.items[at].fence;
                if body.conditions().fence.is_some_and(|given| given != fence.get()) {
                    return Err(Refusal::HoldFenced { fence });
                }
                let left = self.shrink(at, &cancel.part, HoldState::Cancelled)?;
                Ok(Reply::Cancelled { hold: cancel.hold, left })
            }
            CommandBody::Swap(swap) => self.swap(swap),
            CommandBody::Unblock(unblock) => {
                let blocks =
                    |item: &Item| item.id == unblock.block && item.state == HoldState::Blocked;
                let at = self.items.iter().position(blocks).ok_or(Refusal::UnknownBlock)?;
                let left = self.shrink(at, &unblock.part, HoldState::Unblocked)?;
                Ok(Reply::Unblocked { block: unblock.block, left })
            }
            CommandBody::Freeze => {
                self.frozen = true;
                Ok(Reply::Frozen)
            }
            CommandBody::Thaw => {
                self.frozen = false;
                Ok(Reply::Thawed)
            }
            CommandBody::CloseSales => {
                self.closed = true;
                Ok(Reply::SalesClosed)
            }
            CommandBody::ExpireNow(expire) => self.expire_now(expire.hold),
            CommandBody::Batch(_)
            | CommandBody::WithOptions(_)
            | CommandBody::Open(_)
            | CommandBody::Expire
            | CommandBody::Forget { .. } => {
                unreachable!("not generated, or done before")
            }
        }
    }

    fn expire_now(&mut self, hold: Option<HoldId>) -> Outcome {
        let all = 0..self.items.len();
        let ends: Vec<usize> = match hold {
            Some(hold) => vec![self.alive(hold)?],
            None => all.filter(|&at| self.items[at].state.can_expire()).collect(),
        };
        for &at in &ends {
            self.items[at].deadline = self.at;
            self.end(at, HoldState::Expired);
        }
        Ok(Reply::Expired { count: ends.len() as u32 })
    }

    pub(crate) fn batch(&mut self, id: CommandId, commands: &[Command], real: &Outcome) -> Outcome {
        if commands.is_empty() {
            return Err(Refusal::BatchInvalid(BatchFault::Size { commands: 0 }));
        }
        for (place, command) in (0..).zip(commands) {
            if command.body.is_upkeep() {
                return Err(Refusal::BatchInvalid(BatchFault::NotAllowed { place }));
            }
            let before = &commands[..usize::from(place)];
            if command.id == id || before.iter().any(|other| other.id == command.id) {
                return Err(Refusal::BatchInvalid(BatchFault::DuplicateId { place }));
            }
        }
        let before = self.clone();
        let mut replies = Vec::new();
        for (place, command) in (0..).zip(commands) {
            if self.traded.is_empty()
                && let Err((offset, refusal)) =
                    self.trade(&self.find_trade(&commands[usize::from(place)..]))
            {
                *self = before;
                return Err(Refusal::InBatch { place: place + offset, refusal: Box::new(refusal) });
            }
            let real = match real {
                Ok(Reply::Batch(replies)) => Ok(replies[usize::from(place)].clone()),
                Err(Refusal::InBatch { place: at, refusal }) if *at == place => {
                    Err((**refusal).clone())
                }
                // A rollback hides the selection, so batches select only where the best choice is
                // unique.
                _ => Err(Refusal::TripNotFound),
            };
            match self.answer(command, &real) {
                Ok(reply) => replies.push(reply),
                Err(refusal) => {
                    *self = before;
                    return Err(Refusal::InBatch { place, refusal: Box::new(refusal) });
                }
            }
        }
        Ok(Reply::Batch(replies))
    }

    fn hold(&mut self, id: HoldId, hold: &Hold) -> Outcome {
        let seats = numbers(&hold.seats);
        self.check_seats(&seats)?;
        check_quantity(seats.len() as u32, 1000)?;
        let legs = resolved(hold.legs);
        self.check_sale(&hold.buyer, seats.len() as u32, legs, hold.ttl_ms)?;
        self.check_entitled(id, &hold.buyer, &seats, legs)?;
        self.check_free(&seats, legs)?;
        self.check_channel(&seats, &[], legs)?;
        let places = Places::Seats(seats.as_slice().into());
        Ok(self.grant(id, &hold.buyer, places, legs, hold.ttl_ms))
    }

    pub(crate) fn hold_quantity(&mut self, id: HoldId, hold: &HoldQuantity) -> Outcome {
        let zone = self.general_admission(&hold.zone)?;
        check_quantity(hold.quantity, 1000)?;
        let legs = resolved(hold.legs);
        self.check_sale(&hold.buyer, hold.quantity, legs, hold.ttl_ms)?;
        self.check_stock(zone, legs, hold.quantity)?;
        let places = Places::Quantity { zone, count: hold.quantity };
        Ok(self.grant(id, &hold.buyer, places, legs, hold.ttl_ms))
    }

    pub(crate) fn hold_best(&mut self, id: HoldId, best: &HoldBest, real: &Outcome) -> Outcome {
        let zone = best.zone.as_ref().map(|zone| self.zone_number(zone)).transpose()?;
        if let Some(zone) = zone
            && self.open.layout.zone(zone).unwrap().kind != ZoneKind::Numbered
        {
            return Err(Refusal::WrongZone { zone, general_admission: true });
        }
        check_quantity(best.quantity, 100)?;
        let legs = resolved(best.legs);
        self.check_sale(&best.buyer, best.quantity, legs, best.ttl_ms)?;
        require(self.is_entitled(best.required), RejectionCode::NotEntitled)?;
        let choose = |best| choice::choose(self, best, zone, legs, real);
        // Version 8 falls back on the restricted seats to which the party is entitled.
        let stated = Attributes::from_bits(self.options.entitlements).shared_with(Attributes::KEPT);
        let widened =
            HoldBest { wanted: best.wanted | stated.without(best.avoided), ..best.clone() };
        let needs_them = self.v8 && !choice::fits(self, best, zone, legs);
        let seats = choose(if needs_them { &widened } else { best })?;
        let places = Places::Seats(seats.as_slice().into());
        Ok(self.grant(id, &best.buyer, places, legs, best.ttl_ms))
    }

    fn block(&mut self, id: HoldId, block: &Block) -> Outcome {
        let legs = resolved(block.legs);
        let places = match &block.stock {
            Stock::Seats(seats) => {
                let seats = numbers(seats);
                self.check_seats(&seats)?;
                check_quantity(seats.len() as u32, 10_000)?;
                self.check_legs(legs)?;
                self.check_free(&seats, legs)?;
                self.check_channel(&seats, &[], legs)?;
                Places::Seats(seats.as_slice().into())
            }
            Stock::Quantity { zone, count } => {
                let zone = self.general_admission(zone)?;
                check_quantity(*count, 1_000_000)?;
                self.check_legs(legs)?;
                self.check_stock(zone, legs, *count)?;
                Places::Quantity { zone, count: *count }
            }
        };
        let reply = Reply::Blocked { block: id, count: places.count() };
        self.grant(id, &BuyerId::default(), places, legs, 0);
        self.items.last_mut().unwrap().state = HoldState::Blocked;
        Ok(reply)
    }

    fn confirm(&mut self, confirm: &Confirm) -> Outcome {
        let at = self.known(confirm.hold)?;
        let item = self.items[at].clone();
        if item.state == HoldState::Sold {
            return Err(Refusal::HoldConfirmed { fence: item.fence });
        }
        if confirm.fence.is_some_and(|fence| fence != item.fence) {
            return Err(Refusal::HoldFenced { fence: item.fence });
        }
        let late = if item.state == HoldState::Expired {
            if confirm.late == Some(LatePolicy::Refuse) {
                return Err(self.expired(at));
            }
            let lost = Refusal::HoldLost { expired_at: item.deadline, winners: Winners::new() };
            let is_same_ride = |item: &Item| !item.lost && !self.is_retimed(item);
            let item = self.renumbered(&item).filter(is_same_ride).ok_or(lost)?;
            self.act_as(&item);
            if !item.buyer.is_anonymous() {
                self.check_buyer(&item.buyer, item.places.count())?;
            }
            let winners = self.winners(item.places.seats(), item.legs);
            let stock = match item.places {
                Places::Quantity { zone, count } => self.check_stock(zone, item.legs, count),
                Places::Seats(ref seats) => self
                    .check_channel(seats, &[], item.legs)
                    .and(self.check_entitled(item.id, &item.buyer, seats, item.legs)),
            };
            if !winners.is_empty() || stock.and(self.check_stops(item.legs)).is_err() {
                return Err(Refusal::HoldLost { expired_at: item.deadline, winners });
            }
            self.items[at] = Item { fence: self.pos.into(), finished_at: None, ..item };
            Lateness::Reacquired
        } else {
            Lateness::InTime
        };
        self.items[at].state = HoldState::Sold;
        Ok(Reply::Confirmed { hold: confirm.hold, fence: self.items[at].fence, late })
    }

    pub(crate) fn grant(
        &mut self,
        id: HoldId,
        buyer: &BuyerId,
        places: Places,
        legs: Legs,
        ttl_ms: u64,
    ) -> Reply {
        let item = Item {
            id,
            buyer: buyer.clone(),
            places,
            legs,
            state: HoldState::Held,
            fence: self.pos.into(),
            cap_from: self.at,
            deadline: self.at.plus_ms(ttl_ms),
            finished_at: None,
            made_by: None,
            answers: Vec::new(),
            options: overriding(self.options.clone(), [false; 2]),
            layout: Arc::clone(&self.open.layout),
            has_stops: true,
            lost: false,
        };
        let reply = Reply::Held(grant_of(&item));
        self.items.push(item);
        reply
    }

    fn prolong(
        &mut self,
        hold: HoldId,
        ms: u64,
        state: Option<HoldState>,
    ) -> Result<Timestamp, Refusal> {
        let at = self.alive(hold)?;
        let cap = self.items[at].cap_from.plus_ms(self.open.rules.hold_cap_ms);
        let wanted = self.at.plus_ms(ms);
        let item = &mut self.items[at];
        if item.deadline >= cap && wanted > cap {
            return Err(Refusal::HoldCapReached { until: item.deadline });
        }
        item.deadline = item.deadline.max(wanted.min(cap));
        item.state = state.unwrap_or(item.state);
        Ok(item.deadline)
    }

    fn shrink(&mut self, at: usize, part: &Part, end: HoldState) -> Result<u32, Refusal> {
        let freed = part_of(&self.items[at].places, part)?;
        let left = match (&self.items[at].places, &freed) {
            (Places::Seats(own), Places::Seats(freed)) => {
                Places::Seats(own.iter().filter(|seat| !freed.contains(seat)).copied().collect())
            }
            (Places::Quantity { zone, count }, freed) => {
                Places::Quantity { zone: *zone, count: count - freed.count() }
            }
            _ => unreachable!("a part is like its whole"),
        };
        if left.count() == 0 {
            self.end(at, end);
            return Ok(0);
        }
        self.items[at].places = left;
        Ok(self.items[at].places.count())
    }

    pub(crate) fn end(&mut self, at: usize, state: HoldState) {
        self.items[at].state = state;
        self.items[at].finished_at = Some(self.at);
    }
}
