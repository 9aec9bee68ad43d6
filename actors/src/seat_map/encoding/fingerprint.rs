//! 64-bit hashes of command bodies, which distinguish a retry from a reused id.
//!
//! Fingerprints are persisted, so changing the algorithm requires a new snapshot version. They are
//! compared only within one id, so a crafted collision gains nothing.
//!
//! Patterns list every field, so that adding one without hashing it is a compile error.

use std::borrow::Cow;

use prost::Message as _;
use proto::ids::{BuyerId, BuyerRef, Fence, HoldId, Legs};
use proto::pipeline::fields;
use xxhash_rust::xxh3::xxh3_64;

use super::open::Layouts;
use super::tags::{self, hashed, hashed_part};
use super::wire::to_bytes;
use super::{manage, open, options};
use crate::seat_map::model::{
    Adjacent, BeginPayment, Block, BodyRef, BundleMark, Cancel, CommandRef, Conditions, Confirm,
    ExpireNow, Extend, HoldBest, HoldQuantity, HoldRef, LatePolicy, Manage, OpRef, OptionsRef,
    Part, Release, SeatsRef, Span, Stock, Swap, Unblock, ZoneRef,
};

/// The fingerprint of a body, best taken over its canonical form.
pub(crate) fn of(body: &BodyRef<'_>) -> u64 {
    let BodyRef { op, options, conditions } = body;
    let base = if options.exchange.is_some() { of_op(&without_buyer(op)) } else { of_op(op) };
    if options.is_empty() && conditions.as_ref().is_none_or(|it| it.has_only_guards()) {
        return base;
    }
    let mut hasher = Fingerprinter::NEW;
    hasher.options(base, options);
    if let Some(conditions) = conditions.as_deref() {
        let Conditions { from_stop, to_stop, fence, unavailable: _, if_names: _, if_revision: _ } =
            conditions;
        let from_stop = from_stop.clone();
        let to_stop = to_stop.clone();
        let hashed = Conditions { from_stop, to_stop, fence: *fence, ..Conditions::default() };
        if !hashed.is_empty() {
            hasher.word(xxh3_64(&hashed.encode_to_vec()));
        }
    }
    hasher.0
}

/// A part of an exchange can inherit its buyer and its reference, and a retry may find other ones.
/// The request's hash in its bundle mark covers both as the caller has sent them.
fn without_buyer<'a>(op: &OpRef<'a>) -> OpRef<'a> {
    let mut op = op.clone();
    match &mut op {
        OpRef::Hold(hold) => hold.buyer = BuyerRef::default(),
        OpRef::HoldBest(hold) => hold.buyer = BuyerId::default(),
        OpRef::HoldQuantity(hold) => hold.buyer = BuyerId::default(),
        _ => {}
    }
    op
}

pub(crate) fn of_manage(manage: Manage) -> u64 {
    of_op(&OpRef::Manage(Cow::Owned(manage.into())))
}

fn of_op(op: &OpRef<'_>) -> u64 {
    let mut hasher = Fingerprinter::NEW;
    match op {
        OpRef::Open(open) => {
            hasher.word(hashed::OPEN);
            let mut bytes = Vec::new();
            open::put(&mut bytes, open, Layouts::ByDigest);
            hasher.word(xxh3_64(&bytes));
        }
        OpRef::Hold(hold) => hasher.hold(hold),
        OpRef::HoldBest(best) => hasher.best(best),
        OpRef::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms }) => {
            hasher.word(hashed::HOLD_QUANTITY);
            hasher.text(buyer.as_str());
            hasher.zone(zone);
            hasher.word(u64::from(*quantity));
            hasher.span(*legs);
            hasher.word(*ttl_ms);
        }
        OpRef::Extend(Extend { hold, ttl_ms }) => {
            hasher.about(hashed::EXTEND, hold.as_u128(), *ttl_ms)
        }
        OpRef::BeginPayment(BeginPayment { hold, window_ms }) => {
            hasher.about(hashed::BEGIN_PAYMENT, hold.as_u128(), *window_ms)
        }
        OpRef::Confirm(Confirm { hold, fence, late }) => {
            hasher.about(hashed::CONFIRM, hold.as_u128(), late_tag(*late));
            hasher.fence(*fence);
        }
        OpRef::Release(Release { hold }) => hasher.about(hashed::RELEASE, hold.as_u128(), 0),
        OpRef::Cancel(Cancel { hold, part }) => {
            hasher.about(hashed::CANCEL, hold.as_u128(), 0);
            hasher.part(part);
        }
        OpRef::Swap(Swap { hold, fence, give, take }) => {
            hasher.about(hashed::SWAP, hold.as_u128(), 0);
            hasher.fence(*fence);
            hasher.seats(&give.borrowed());
            hasher.seats(&take.borrowed());
        }
        OpRef::Block(block) => hasher.block(block),
        OpRef::Unblock(Unblock { block, part }) => {
            hasher.about(hashed::UNBLOCK, block.as_u128(), 0);
            hasher.part(part);
        }
        OpRef::Manage(command) => {
            hasher.word(hashed::MANAGE);
            hasher.word(xxh3_64(&to_bytes(|out| manage::put_for_fingerprint(out, command))));
        }
        OpRef::Freeze => hasher.word(hashed::FREEZE),
        OpRef::Thaw => hasher.word(hashed::THAW),
        OpRef::CloseSales => hasher.word(hashed::CLOSE_SALES),
        OpRef::Expire => hasher.word(hashed::EXPIRE),
        OpRef::Forget { before } => hasher.about(hashed::FORGET, before.as_unix_ms().into(), 0),
        OpRef::ExpireNow(ExpireNow { hold }) => {
            hasher.about(hashed::EXPIRE_NOW, hold.map_or(0, HoldId::as_u128), 0);
        }
        OpRef::Batch(commands) => {
            hasher.word(hashed::BATCH);
            for CommandRef { id, body } in commands {
                hasher.about(hashed::IN_BATCH, id.as_u128(), of(body));
            }
        }
    }
    hasher.0
}

fn late_tag(late: Option<LatePolicy>) -> u64 {
    late.map_or(tags::late::OF_TRIP, open::put_late).into()
}

/// Absorbs words, one folded multiplication each.
struct Fingerprinter(u64);

impl Fingerprinter {
    const NEW: Self = Self(0x5ea7);

    #[inline]
    fn word(&mut self, word: u64) {
        let product = u128::from(self.0 ^ word ^ 0xa076_1d64_78bd_642f)
            * u128::from(self.0.rotate_left(32) ^ 0xe703_7ed1_a0b4_28db);
        self.0 = (product >> 64) as u64 ^ product as u64 ^ word.rotate_left(17);
    }

    #[inline]
    fn hold(&mut self, HoldRef { buyer, seats, legs, ttl_ms }: &HoldRef<'_>) {
        self.word(hashed::HOLD);
        self.text(buyer.as_str());
        self.seats(seats);
        self.span(*legs);
        self.word(*ttl_ms);
    }

    fn options(&mut self, base: u64, options: &OptionsRef<'_>) {
        if let Some(mark) = options.bundle.as_deref().filter(|mark| mark.links.is_some()) {
            // A retry must match a hold from before cluster version 5, which had no links.
            let bundle = Some(BundleMark { links: None, ..mark.clone() }.into());
            let exchange = options.exchange.as_ref().map(|it| it.without_guards().into());
            // See `without_buyer`.
            let reference = if exchange.is_some() { "" } else { options.reference };
            let hashed = OptionsRef { reference, bundle, exchange, ..options.clone() };
            return self.options(base, &hashed);
        }
        let mut bytes = Vec::with_capacity(fields::ROOM_BYTES);
        fields::append(&mut bytes, |out| options::write(out, options));
        self.about(hashed::OPTIONS, base.into(), xxh3_64(&bytes));
    }

    fn about(&mut self, what: u64, id: u128, more: u64) {
        self.word(what);
        self.word((id >> 64) as u64);
        self.word(id as u64);
        self.word(more);
    }

    fn best(&mut self, best: &HoldBest) {
        let HoldBest { buyer, quantity, zone, required, wanted, avoided, adjacent, legs, ttl_ms } =
            best;
        self.word(hashed::HOLD_BEST);
        self.text(buyer.as_str());
        let adjacent = u64::from(*adjacent == Adjacent::Required);
        self.word(u64::from(*quantity) << 1 | adjacent);
        match zone {
            Some(zone) => self.zone(zone),
            None => self.word(u64::MAX),
        }
        self.word(u64::from(required.bits()) << 32 | u64::from(wanted.bits()));
        self.word(u64::from(avoided.bits()));
        self.span(*legs);
        self.word(*ttl_ms);
    }

    fn block(&mut self, block: &Block) {
        let Block { stock, legs, note } = block;
        self.word(hashed::BLOCK);
        match stock {
            Stock::Seats(seats) => self.seats(&seats.borrowed()),
            Stock::Quantity { zone, count } => {
                // Larger than any seat count, so it cannot be mistaken for one.
                self.word(1 << 32);
                self.zone(zone);
                self.word(u64::from(*count));
            }
        }
        self.span(*legs);
        self.text(note.as_str());
    }

    fn text(&mut self, text: &str) {
        self.word(text.len() as u64);
        self.word(xxh3_64(text.as_bytes()));
    }

    fn seats(&mut self, seats: &SeatsRef<'_>) {
        match seats {
            SeatsRef::Numbers(numbers) => {
                self.word(numbers.len() as u64);
                for seat in numbers {
                    self.word(u64::from(seat.get()));
                }
            }
            SeatsRef::Names(names) => {
                self.word(!(names.len() as u64));
                for name in names {
                    self.text(name);
                }
            }
        }
    }

    fn zone(&mut self, zone: &ZoneRef) {
        match zone {
            ZoneRef::Number(number) => self.word(u64::from(number.get())),
            ZoneRef::Name(name) => self.text(name),
        }
    }

    fn span(&mut self, span: Span) {
        match span {
            Span::Whole => self.word(0),
            Span::Legs(legs) => self.legs(legs),
        }
    }

    fn legs(&mut self, legs: Legs) {
        self.word(u64::from(legs.from()) << 16 | u64::from(legs.to()));
    }

    fn fence(&mut self, fence: Option<Fence>) {
        self.word(u64::from(fence.is_some()));
        self.word(fence.map_or(0, Fence::get));
    }

    fn part(&mut self, part: &Part) {
        match part {
            Part::All => self.word(hashed_part::ALL),
            Part::Seats(seats) => {
                self.word(hashed_part::SEATS);
                self.seats(&seats.borrowed());
            }
            Part::Quantity(count) => {
                self.word(hashed_part::QUANTITY);
                self.word(u64::from(*count));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proto::ids::{SeatNo, Timestamp, ZoneNo};

    use super::*;
    use crate::seat_map::model::{Attributes, Command, CommandBody, Hold, Note, Seats};

    fn of(body: &CommandBody) -> u64 {
        super::of(&body.borrowed())
    }

    fn hold_id(number: u128) -> HoldId {
        HoldId::from_u128(number).expect("it is not zero")
    }

    fn seats(numbers: &[u32]) -> Seats {
        Seats::Numbers(numbers.iter().copied().map(SeatNo::new).collect())
    }

    fn span(from: u16, to: u16) -> Span {
        Span::Legs(Legs::new(from, to).expect("from is smaller"))
    }

    fn holds() -> Vec<CommandBody> {
        let hold = |buyer: &str, numbers: &[u32], legs, ttl_ms| {
            let buyer = BuyerId::new(buyer).expect("it is short");
            CommandBody::Hold(Hold { buyer, seats: seats(numbers), legs, ttl_ms })
        };
        let quantity = |zone, quantity| {
            let buyer = BuyerId::default();
            let zone = ZoneRef::Number(ZoneNo::new(zone));
            let legs = span(0, 1);
            let ttl_ms = 1;
            CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms })
        };
        vec![
            hold("ann", &[1], span(0, 1), 1),
            hold("bob", &[1], span(0, 1), 1),
            hold("ann", &[2], span(0, 1), 1),
            hold("ann", &[1, 2], span(0, 1), 1),
            hold("ann", &[1], span(0, 2), 1),
            hold("ann", &[1], span(1, 2), 1),
            hold("ann", &[1], Span::Whole, 1),
            hold("ann", &[1], span(0, 1), 2),
            quantity(0, 1),
            quantity(0, 2),
            quantity(1, 1),
        ]
    }

    fn bests() -> Vec<CommandBody> {
        let plain = HoldBest {
            buyer: BuyerId::default(),
            quantity: 1,
            zone: None,
            required: Attributes::NONE,
            wanted: Attributes::NONE,
            avoided: Attributes::NONE,
            adjacent: Adjacent::Required,
            legs: span(0, 1),
            ttl_ms: 1,
        };
        let window = Attributes::WINDOW;
        let with = |change: &dyn Fn(&mut HoldBest)| {
            let mut best = plain.clone();
            change(&mut best);
            CommandBody::HoldBest(best)
        };
        vec![
            with(&|_| ()),
            with(&|best| best.quantity = 2),
            with(&|best| best.zone = Some(ZoneRef::Number(ZoneNo::new(0)))),
            with(&|best| best.required = window),
            with(&|best| best.wanted = window),
            with(&|best| best.avoided = window),
            with(&|best| best.adjacent = Adjacent::Preferred),
            with(&|best| best.legs = span(0, 2)),
            with(&|best| best.ttl_ms = 2),
        ]
    }

    fn about_holds(hold: HoldId) -> Vec<CommandBody> {
        let confirm = |fence, late| CommandBody::Confirm(Confirm { hold, fence, late });
        let cancel = |part| CommandBody::Cancel(Cancel { hold, part });
        let swap = |fence, give: &[u32], take: &[u32]| {
            let give = seats(give);
            let take = seats(take);
            CommandBody::Swap(Swap { hold, fence, give, take })
        };
        let fence = Some(Fence::new(7));
        vec![
            CommandBody::Extend(Extend { hold, ttl_ms: 1 }),
            CommandBody::Extend(Extend { hold, ttl_ms: 2 }),
            CommandBody::BeginPayment(BeginPayment { hold, window_ms: 1 }),
            CommandBody::BeginPayment(BeginPayment { hold, window_ms: 2 }),
            confirm(None, None),
            confirm(Some(Fence::new(0)), None),
            confirm(fence, None),
            confirm(None, Some(LatePolicy::Refuse)),
            confirm(None, Some(LatePolicy::Reacquire)),
            CommandBody::Release(Release { hold }),
            cancel(Part::All),
            cancel(Part::Quantity(1)),
            cancel(Part::Quantity(2)),
            cancel(Part::Seats(seats(&[1]))),
            cancel(Part::Seats(seats(&[2]))),
            swap(None, &[1], &[2]),
            swap(fence, &[1], &[2]),
            swap(None, &[2], &[1]),
            swap(None, &[1, 2], &[]),
            CommandBody::Unblock(Unblock { block: hold, part: Part::All }),
            CommandBody::Unblock(Unblock { block: hold, part: Part::Quantity(1) }),
        ]
    }

    fn others() -> Vec<CommandBody> {
        let block = |stock, legs, note: &str| {
            CommandBody::Block(Block { stock, legs, note: Note::new(note) })
        };
        let standing =
            |zone, count| Stock::Quantity { zone: ZoneRef::Number(ZoneNo::new(zone)), count };
        let command = |id, body| Command { id: hold_id(id).into(), body };
        let batch = |commands| CommandBody::Batch(commands);
        vec![
            block(Stock::Seats(seats(&[1])), span(0, 1), ""),
            block(Stock::Seats(seats(&[2])), span(0, 1), ""),
            block(Stock::Seats(seats(&[1])), span(0, 2), ""),
            block(Stock::Seats(seats(&[1])), span(0, 1), "wet"),
            block(standing(1, 1), span(0, 1), ""),
            block(standing(1, 2), span(0, 1), ""),
            block(standing(2, 1), span(0, 1), ""),
            CommandBody::Freeze,
            CommandBody::Thaw,
            CommandBody::CloseSales,
            CommandBody::Expire,
            CommandBody::Forget { before: Timestamp::from_unix_ms(7) },
            CommandBody::ExpireNow(ExpireNow { hold: None }),
            CommandBody::ExpireNow(ExpireNow { hold: Some(hold_id(1)) }),
            batch(vec![]),
            batch(vec![command(1, CommandBody::Freeze)]),
            batch(vec![command(2, CommandBody::Freeze)]),
            batch(vec![command(1, CommandBody::Thaw)]),
            batch(vec![command(1, CommandBody::Freeze), command(2, CommandBody::Thaw)]),
        ]
    }

    /// Changing any field must make it a different command.
    #[test]
    fn every_field_shows_in_the_fingerprint() {
        let mut bodies = [holds(), bests(), others()].concat();
        bodies.extend(about_holds(hold_id(1)));
        bodies.extend(about_holds(hold_id(1 << 100)));
        let mut prints: Vec<u64> = bodies.iter().map(of).collect();
        prints.sort_unstable();
        prints.dedup();
        assert_eq!(prints.len(), bodies.len());
    }

    /// Fingerprints are kept in snapshots.
    #[test]
    fn a_fingerprint_never_changes() {
        assert_eq!(format!("{:016x}", of(&holds()[0])), "a1c203cea345d481");
    }
}
