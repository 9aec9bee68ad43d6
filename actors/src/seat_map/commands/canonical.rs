//! Canonicalization: resolves names and spans, fills in defaults and sorts seats. Fingerprints are
//! computed over the canonical form.

use proto::ids::{Legs, LogPosition, SeatNo, ZoneNo};
use smallvec::SmallVec;

use super::ride;
use crate::seat_map::model::bounds::{check_seat_count, unknown_seat, unknown_zone};
use crate::seat_map::model::limits::MAX_SEATS_PER_COMMAND;
use crate::seat_map::model::{
    Command, CommandBody, Hold, HoldBest, Layout, Open, Part, Refusal, Rules, SeatList, Seats,
    Span, Stock, ZoneRef, gate,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::terms::Terms;

impl SeatMap {
    /// The legs from the first stop to the last.
    pub fn legs(&self) -> Legs {
        self.terms.whole()
    }

    /// Turns a command into its canonical form, which is valid until the trip is updated.
    pub fn canonical(&self, command: &mut Command) -> Result<(), Refusal> {
        ride::resolve_body(self.route(), &mut command.body)?;
        self.canonical_under(&self.terms, &self.open, &mut command.body)
    }

    /// Like [`SeatMap::canonical`], without copying the seat names first.
    #[inline]
    pub(super) fn canonical_hold(&self, hold: &Hold) -> Result<Hold, Refusal> {
        let (terms, rules) = (&self.terms, &self.open.rules);
        Resolver { terms, rules, normalizes: self.has(gate::NORMALIZED_NAMES) }.canonical_hold(hold)
    }

    /// Like [`SeatMap::canonical`], for the request of a waitlist entry.
    pub(super) fn canonical_best(&self, best: &mut HoldBest) -> Result<(), Refusal> {
        let (terms, rules) = (&self.terms, &self.open.rules);
        Resolver { terms, rules, normalizes: self.has(gate::NORMALIZED_NAMES) }.canonical_best(best)
    }

    /// The canonical form under the definition that was current at `position`.
    pub(super) fn canonical_at(
        &self,
        position: LogPosition,
        body: &CommandBody,
    ) -> Option<CommandBody> {
        let (open, mut body) = (self.definition_at(position), body.clone());
        self.canonical_under(&Terms::of(open), open, &mut body).ok().map(|()| body)
    }

    fn canonical_under(
        &self,
        terms: &Terms,
        open: &Open,
        body: &mut CommandBody,
    ) -> Result<(), Refusal> {
        Resolver { terms, rules: &open.rules, normalizes: self.has(gate::NORMALIZED_NAMES) }
            .canonical_body(body)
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
    fn canonical_body(&self, body: &mut CommandBody) -> Result<(), Refusal> {
        let Self { terms, rules, .. } = self;
        match body {
            CommandBody::Hold(hold) => *hold = self.canonical_hold(hold)?,
            CommandBody::HoldBest(best) => self.canonical_best(best)?,
            CommandBody::HoldQuantity(hold) => {
                self.number_zone(&mut hold.zone)?;
                self.resolve(&mut hold.legs);
                default_to(&mut hold.ttl_ms, terms.ttl_default_ms);
            }
            CommandBody::Extend(extend) => default_to(&mut extend.ttl_ms, terms.ttl_default_ms),
            CommandBody::BeginPayment(pay) => {
                default_to(&mut pay.window_ms, rules.payment_window_ms);
            }
            CommandBody::Confirm(confirm) => {
                confirm.late.get_or_insert(terms.late);
            }
            CommandBody::Cancel(cancel) => self.canonical_part(&mut cancel.part)?,
            CommandBody::Swap(swap) => {
                self.number_seats(&mut swap.give)?;
                self.number_seats(&mut swap.take)?;
            }
            CommandBody::Block(block) => {
                match &mut block.stock {
                    Stock::Seats(seats) => self.number_seats(seats)?,
                    Stock::Quantity { zone, .. } => self.number_zone(zone)?,
                }
                self.resolve(&mut block.legs);
            }
            CommandBody::Unblock(unblock) => self.canonical_part(&mut unblock.part)?,
            CommandBody::WithOptions(with) => self.canonical_body(&mut with.base)?,
            CommandBody::Batch(commands) => {
                for (place, command) in (0..).zip(commands) {
                    if matches!(command.body, CommandBody::Batch(_)) {
                        continue;
                    }
                    self.canonical_body(&mut command.body).map_err(|refusal| Refusal::InBatch {
                        place,
                        refusal: Box::new(refusal),
                    })?;
                }
            }
            CommandBody::Open(_)
            | CommandBody::Manage(_)
            | CommandBody::Release(_)
            | CommandBody::Freeze
            | CommandBody::Thaw
            | CommandBody::CloseSales
            | CommandBody::Expire
            | CommandBody::Forget { .. }
            | CommandBody::ExpireNow(_) => {}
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

    #[inline]
    fn canonical_hold(&self, hold: &Hold) -> Result<Hold, Refusal> {
        let (mut legs, mut ttl_ms) = (hold.legs, hold.ttl_ms);
        self.resolve(&mut legs);
        default_to(&mut ttl_ms, self.terms.ttl_default_ms);
        let seats = Seats::Numbers(self.numbers(&hold.seats)?);
        Ok(Hold { buyer: hold.buyer.clone(), seats, legs, ttl_ms })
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
        *seats = Seats::Numbers(self.numbers(seats)?);
        Ok(())
    }

    #[inline]
    fn numbers(&self, seats: &Seats) -> Result<SeatList, Refusal> {
        check_seat_count(seats)?;
        let mut numbers = SmallVec::<[SeatNo; 8]>::new();
        match seats {
            Seats::Numbers(given) if is_ascending(given) => return Ok(given.clone()),
            Seats::Numbers(given) => numbers.extend_from_slice(given),
            Seats::Names(names) => {
                let find = if self.normalizes { Layout::find_seat } else { Layout::seat_named };
                for name in names {
                    numbers.push(find(&self.terms.layout, name).ok_or_else(|| unknown_seat(name))?);
                }
            }
        }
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
pub(crate) fn is_canonical(body: &CommandBody) -> bool {
    match body {
        CommandBody::Hold(hold) => {
            is_numbered(&hold.seats) && hold.legs != Span::Whole && hold.ttl_ms != 0
        }
        CommandBody::HoldBest(best) => {
            !matches!(best.zone, Some(ZoneRef::Name(_)))
                && best.legs != Span::Whole
                && best.ttl_ms != 0
        }
        CommandBody::HoldQuantity(hold) => {
            matches!(hold.zone, ZoneRef::Number(_)) && hold.legs != Span::Whole && hold.ttl_ms != 0
        }
        CommandBody::Extend(extend) => extend.ttl_ms != 0,
        CommandBody::BeginPayment(pay) => pay.window_ms != 0,
        CommandBody::Confirm(confirm) => confirm.late.is_some(),
        CommandBody::Cancel(cancel) => is_canonical_part(&cancel.part),
        CommandBody::Swap(swap) => is_numbered(&swap.give) && is_numbered(&swap.take),
        CommandBody::Block(block) => {
            let numbered = match &block.stock {
                Stock::Seats(seats) => is_numbered(seats),
                Stock::Quantity { zone, .. } => matches!(zone, ZoneRef::Number(_)),
            };
            numbered && block.legs != Span::Whole
        }
        CommandBody::Unblock(unblock) => is_canonical_part(&unblock.part),
        CommandBody::WithOptions(with) => {
            !with.conditions.names_stops() && is_canonical(&with.base)
        }
        CommandBody::Batch(commands) => commands.iter().all(|command| {
            matches!(command.body, CommandBody::Batch(_)) || is_canonical(&command.body)
        }),
        CommandBody::Open(_)
        | CommandBody::Manage(_)
        | CommandBody::Release(_)
        | CommandBody::Freeze
        | CommandBody::Thaw
        | CommandBody::CloseSales
        | CommandBody::Expire
        | CommandBody::Forget { .. }
        | CommandBody::ExpireNow(_) => true,
    }
}

fn is_canonical_part(part: &Part) -> bool {
    match part {
        Part::Seats(seats) => is_numbered(seats) && !seats.numbers().is_empty(),
        Part::All | Part::Quantity(_) => true,
    }
}

pub(crate) fn is_numbered(seats: &Seats) -> bool {
    matches!(seats, Seats::Numbers(numbers)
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
