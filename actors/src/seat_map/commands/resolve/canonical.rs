//! Canonicalization: resolves names and spans, fills in defaults and sorts seats. Fingerprints are
//! computed over the canonical form.

use proto::ids::{Legs, LogPosition, SeatNo, ZoneNo};
use smallvec::SmallVec;

use super::ride;
use crate::seat_map::model::limits::MAX_SEATS_PER_COMMAND;
use crate::seat_map::model::{
    BodyRef, Command, HoldBest, HoldRef, Layout, OpRef, Open, Part, Refusal, Rules, SeatList,
    Seats, SeatsRef, Span, Stock, ZoneRef, gate,
};
use crate::seat_map::prepare::bounds::{check_seat_count, unknown_seat, unknown_zone};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::terms::Terms;

impl SeatMap {
    /// The legs from the first stop to the last.
    pub fn legs(&self) -> Legs {
        self.terms.whole()
    }

    /// Turns a command into its canonical form, which is valid until the trip is updated.
    pub fn canonical(&self, command: &mut Command) -> Result<(), Refusal> {
        let body = self.to_canonical(&command.body.borrowed(), &mut None)?.to_body();
        command.body = body;
        Ok(())
    }

    /// The body itself if it is canonical, and otherwise its canonical form, stored in `copy`.
    #[inline]
    pub(in crate::seat_map) fn to_canonical<'a, 'b>(
        &self,
        body: &'b BodyRef<'a>,
        copy: &'b mut Option<BodyRef<'a>>,
    ) -> Result<&'b BodyRef<'a>, Refusal> {
        self.check_names(body)?;
        if is_canonical(body) {
            return Ok(body);
        }
        let mut body = body;
        let mut with_legs;
        if body.names_stops() {
            with_legs = body.clone();
            ride::resolve_body(self.route(), self.served_stops(), &mut with_legs)?;
            body = &with_legs;
        }
        Ok(copy.insert(self.resolver(&self.terms, &self.open).canonical_body(body)?))
    }

    /// Like [`SeatMap::canonical`], for the request of a waitlist entry.
    pub(in crate::seat_map) fn canonical_best(&self, best: &mut HoldBest) -> Result<(), Refusal> {
        self.resolver(&self.terms, &self.open).canonical_best(best)
    }

    /// The canonical form under the definition that was current at `position`.
    pub(in crate::seat_map) fn canonical_at<'a>(
        &self,
        position: LogPosition,
        body: &BodyRef<'a>,
    ) -> Option<BodyRef<'a>> {
        let open = self.definition_at(position);
        self.resolver(&Terms::of(open), open).canonical_body(body).ok()
    }

    #[inline]
    fn resolver<'a>(&self, terms: &'a Terms, open: &'a Open) -> Resolver<'a> {
        Resolver { terms, rules: &open.rules, normalizes: self.has(gate::NORMALIZED_NAMES) }
    }

    /// Refuses a zone that the layout does not have.
    pub(crate) fn check_zone(&self, zone: ZoneNo) -> Result<(), Refusal> {
        match self.terms.layout.zone(zone) {
            Some(_) => Ok(()),
            None => Err(Refusal::UnknownZone { zone: zone.to_string().into() }),
        }
    }
}

/// Resolves commands against one definition of the trip.
struct Resolver<'a> {
    terms: &'a Terms,
    rules: &'a Rules,
    /// Whether canonically equivalent Unicode names match.
    normalizes: bool,
}

impl Resolver<'_> {
    #[inline(always)]
    fn canonical_body<'a>(&self, body: &BodyRef<'a>) -> Result<BodyRef<'a>, Refusal> {
        let op = match &body.op {
            OpRef::Hold(hold) => OpRef::Hold(self.canonical_hold(hold)?),
            other => {
                let mut op = other.clone();
                self.canonical_op(&mut op).map(|()| op)?
            }
        };
        Ok(BodyRef { op, options: body.options.clone(), conditions: body.conditions.clone() })
    }

    #[inline(always)]
    fn canonical_hold<'a>(&self, hold: &HoldRef<'a>) -> Result<HoldRef<'a>, Refusal> {
        let mut hold = HoldRef { seats: SeatsRef::Numbers(self.numbers(&hold.seats)?), ..*hold };
        self.resolve(&mut hold.legs);
        default_to(&mut hold.ttl_ms, self.terms.ttl_default_ms);
        Ok(hold)
    }

    fn canonical_op(&self, op: &mut OpRef<'_>) -> Result<(), Refusal> {
        let Self { terms, rules, .. } = self;
        match op {
            OpRef::Hold(hold) => *hold = self.canonical_hold(hold)?,
            OpRef::HoldBest(best) => self.canonical_best(best)?,
            OpRef::HoldQuantity(hold) => {
                self.number_zone(&mut hold.zone)?;
                self.resolve(&mut hold.legs);
                default_to(&mut hold.ttl_ms, terms.ttl_default_ms);
            }
            OpRef::Extend(extend) => default_to(&mut extend.ttl_ms, terms.ttl_default_ms),
            OpRef::BeginPayment(pay) => {
                default_to(&mut pay.window_ms, rules.payment_window_ms);
            }
            OpRef::Confirm(confirm) => {
                confirm.late.get_or_insert(terms.late);
            }
            OpRef::Cancel(cancel) => self.canonical_part(&mut cancel.part)?,
            OpRef::Swap(swap) => {
                self.number_seats(&mut swap.give)?;
                self.number_seats(&mut swap.take)?;
            }
            OpRef::Block(block) => {
                match &mut block.stock {
                    Stock::Seats(seats) => self.number_seats(seats)?,
                    Stock::Quantity { zone, .. } => self.number_zone(zone)?,
                }
                self.resolve(&mut block.legs);
            }
            OpRef::Unblock(unblock) => self.canonical_part(&mut unblock.part)?,
            OpRef::Batch(commands) => {
                for (place, command) in (0..).zip(commands) {
                    if matches!(command.body.op, OpRef::Batch(_)) {
                        continue;
                    }
                    self.canonical_op(&mut command.body.op).map_err(|refusal| {
                        Refusal::InBatch { place, refusal: Box::new(refusal) }
                    })?;
                }
            }
            OpRef::Open(_)
            | OpRef::Manage(_)
            | OpRef::Release(_)
            | OpRef::Freeze
            | OpRef::Thaw
            | OpRef::CloseSales
            | OpRef::Expire
            | OpRef::Forget { .. }
            | OpRef::ExpireNow(_) => {}
        }
        Ok(())
    }

    fn canonical_best(&self, best: &mut HoldBest) -> Result<(), Refusal> {
        if let Some(zone) = &mut best.zone {
            self.number_zone(zone)?;
        }
        self.resolve(&mut best.legs);
        default_to(&mut best.ttl_ms, self.terms.ttl_default_ms);
        Ok(())
    }

    fn canonical_part(&self, part: &mut Part) -> Result<(), Refusal> {
        let Part::Seats(seats) = part else { return Ok(()) };
        self.number_seats(seats)?;
        if seats.numbers().is_empty() {
            *part = Part::All;
        }
        Ok(())
    }

    fn number_seats(&self, seats: &mut Seats) -> Result<(), Refusal> {
        *seats = Seats::Numbers(self.numbers(&seats.borrowed())?);
        Ok(())
    }

    #[inline]
    fn numbers(&self, seats: &SeatsRef<'_>) -> Result<SeatList, Refusal> {
        check_seat_count(seats)?;
        let mut given = SeatList::new();
        match seats {
            SeatsRef::Numbers(numbers) => given = numbers.clone(),
            SeatsRef::Names(names) => {
                let layout = &self.terms.layout;
                for name in names {
                    let equivalent = || layout.find_seat(name).filter(|_| self.normalizes);
                    let seat = layout.seat_named(name).or_else(equivalent);
                    given.push(seat.ok_or_else(|| unknown_seat(name))?);
                }
            }
        }
        if is_ascending(&given) {
            return Ok(given);
        }
        let mut numbers = SmallVec::<SeatNo, 8>::from(&given[..]);
        numbers.sort_unstable();
        if let Some(twice) = numbers.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(Refusal::DuplicateSeat { seat: twice[0] });
        }
        Ok(numbers[..].into())
    }

    fn number_zone(&self, zone: &mut ZoneRef) -> Result<(), Refusal> {
        let ZoneRef::Name(name) = zone else { return Ok(()) };
        let find = if self.normalizes { Layout::find_zone } else { Layout::zone_named };
        let number = find(&self.terms.layout, name).ok_or_else(|| unknown_zone(name))?;
        *zone = ZoneRef::Number(number);
        Ok(())
    }

    fn resolve(&self, span: &mut Span) {
        if *span == Span::Whole {
            *span = Span::Legs(self.terms.whole());
        }
    }
}

/// Whether the body is already canonical. Does not allocate.
#[inline]
pub(crate) fn is_canonical(body: &BodyRef<'_>) -> bool {
    match &body.op {
        _ if body.conditions().names_stops() => false,
        OpRef::Hold(hold) => {
            is_numbered(&hold.seats) && hold.legs != Span::Whole && hold.ttl_ms != 0
        }
        OpRef::HoldBest(best) => {
            !matches!(best.zone, Some(ZoneRef::Name(_)))
                && best.legs != Span::Whole
                && best.ttl_ms != 0
        }
        OpRef::HoldQuantity(hold) => {
            matches!(hold.zone, ZoneRef::Number(_)) && hold.legs != Span::Whole && hold.ttl_ms != 0
        }
        OpRef::Extend(extend) => extend.ttl_ms != 0,
        OpRef::BeginPayment(pay) => pay.window_ms != 0,
        OpRef::Confirm(confirm) => confirm.late.is_some(),
        OpRef::Cancel(cancel) => is_canonical_part(&cancel.part),
        OpRef::Swap(swap) => {
            is_numbered(&swap.give.borrowed()) && is_numbered(&swap.take.borrowed())
        }
        OpRef::Block(block) => {
            let numbered = match &block.stock {
                Stock::Seats(seats) => is_numbered(&seats.borrowed()),
                Stock::Quantity { zone, .. } => matches!(zone, ZoneRef::Number(_)),
            };
            numbered && block.legs != Span::Whole
        }
        OpRef::Unblock(unblock) => is_canonical_part(&unblock.part),
        OpRef::Batch(commands) => commands.iter().all(|command| {
            matches!(command.body.op, OpRef::Batch(_)) || is_canonical(&command.body)
        }),
        OpRef::Open(_)
        | OpRef::Manage(_)
        | OpRef::Release(_)
        | OpRef::Freeze
        | OpRef::Thaw
        | OpRef::CloseSales
        | OpRef::Expire
        | OpRef::Forget { .. }
        | OpRef::ExpireNow(_) => true,
    }
}

fn is_canonical_part(part: &Part) -> bool {
    match part {
        Part::Seats(seats) => is_numbered(&seats.borrowed()) && !seats.numbers().is_empty(),
        Part::All | Part::Quantity(_) => true,
    }
}

fn is_numbered(seats: &SeatsRef<'_>) -> bool {
    matches!(seats, SeatsRef::Numbers(numbers)
        if numbers.len() <= MAX_SEATS_PER_COMMAND && is_ascending(numbers))
}

fn is_ascending(seats: &SeatList) -> bool {
    seats.is_sorted_by(|a, b| a < b)
}

fn default_to(value: &mut u64, default: u64) {
    if *value == 0 {
        *value = default;
    }
}
