//! The entry points: `check` before a command is proposed, and `apply` once it is committed.
//!
//! `apply` works in this order:
//!
//! 1. Holds that are due expire, and their places go to displaced bookings or the waitlist.
//! 2. A retry gets its first outcome.
//! 3. Names, stops and defaults are resolved.
//! 4. A running restore refuses most commands.
//! 5. The command's handler runs, on every segment of a split booking.
//! 6. The outcome is recorded, and the places that the command freed are passed on likewise.
//!
//! `check` takes steps 2 to 5 without changing anything. It refuses a command only if the refusal
//! is certain and need not be logged.
//!
//! # Example
//! Ann's hold of 1A has expired, and Bob has the seat. `check` refuses Carl's hold of 1A. It
//! proposes Ann's late confirm, because she is refunded after `HoldLost` and a copy must fail too.

use mutants::{Mutant, hook, planted};
use proto::ids::{CommandId, HoldId, LogPosition, Timestamp};

use super::displaced::upkeep;
use super::fares::{channel, fare_class};
use super::sale::hold_best::BestRequest;
use super::sale::{
    block, cancel, confirm, expire, extend, hold, hold_best, hold_quantity, lookup, payment,
    release, sales, segments, swap, transfer,
};
use super::waitlist::offer;
use super::{batch, bundles, exchange, lifecycle, load, restore, update, waitlist};
use crate::seat_map::encoding::fingerprint;
use crate::seat_map::model::{
    BodyRef, Cancellation, Check, Command, CommandRef, Manage, OpRef, Outcome, Receipt, Refusal,
    Reply,
};
use crate::seat_map::prepare::bounds::check_batch_shape;
use crate::seat_map::state::{ApplyContext, SeatMap};

impl SeatMap {
    /// Checks, without mutation, whether a command is a duplicate, is refused or must be proposed.
    ///
    /// A [`Check::Refuse`] matches what [`SeatMap::apply`] would return for the same time and
    /// state, except that its alternatives omit the seats of holds that are due. A confirm that
    /// lost its seats is always proposed: its refusal leads to a refund, so it must be logged.
    pub fn check(&self, at: Timestamp, command: &Command) -> Check {
        self.check_ref(at, &command.borrowed())
    }

    pub(crate) fn check_ref(&self, at: Timestamp, command: &CommandRef<'_>) -> Check {
        if !command.body.is_deduplicated() {
            return Check::Propose;
        }
        if let Some((position, outcome)) = self.known(at, command)
            && !planted(Mutant::LooksAtTheSeatFirst)
        {
            return Check::Known(position, outcome);
        }
        let checked = self
            .to_canonical(&command.body, &mut None)
            .and_then(|body| self.refuse(at, command.id, body));
        let Err(refusal) = checked else { return Check::Propose };
        let rests_on_counts = refusal.rests_on_counts();
        let is_confirm = matches!(command.body.op, OpRef::Confirm(_));
        let leads_to_refund =
            is_confirm && (rests_on_counts || matches!(refusal, Refusal::HoldLost { .. }));
        if leads_to_refund {
            return Check::Propose;
        }
        // The counts still include the holds that are due, and the offers that their expiry leads
        // to can change any refusal.
        let has_due_holds = self.next_deadline().is_some_and(|deadline| deadline <= at);
        let passes_places_on = self.waitlist.is_some() || self.displaced.is_some();
        let may_change = has_due_holds && (rests_on_counts || passes_places_on);
        if may_change {
            return Check::Propose;
        }
        Check::Refuse(refusal)
    }

    /// Checks a command at the trip's log time. Returns whether it has already succeeded.
    ///
    /// # Errors
    /// The refusal that it would get, or has got.
    pub fn dry_run(&self, command: &Command) -> Result<bool, Refusal> {
        let command = &command.borrowed();
        if let Some((_, outcome)) = self.known(self.clock, command) {
            return outcome.map(|_| true);
        }
        self.refuse(self.clock, command.id, self.to_canonical(&command.body, &mut None)?)?;
        Ok(false)
    }

    /// Applies a committed command. A duplicate returns the original outcome.
    ///
    /// # Panics
    /// If `pos` is not after [`SeatMap::position`]. The caller must skip commands already applied.
    pub fn apply(&mut self, at: Timestamp, pos: LogPosition, command: &Command) -> Outcome {
        self.apply_ref(at, pos, &command.borrowed())
    }

    pub(crate) fn apply_ref(
        &mut self,
        at: Timestamp,
        pos: LogPosition,
        command: &CommandRef<'_>,
    ) -> Outcome {
        hook!(return super::planted::apply_twice(self, at, pos, command));
        assert!(pos > self.position, "{pos} was applied before: the trip is at {}", self.position);
        let ctx = self.before_command(at, pos);
        let outcome = if command.body.is_deduplicated() {
            self.run(ctx.at, pos, command)
        } else {
            self.decide(ctx, command.id.into(), &command.body)
        };
        self.after_command(ctx);
        outcome
    }

    /// Advances the trip to the command's time and position, and does the work that is due.
    #[inline]
    pub(super) fn before_command(&mut self, at: Timestamp, pos: LogPosition) -> ApplyContext {
        let at = at.max(self.clock);
        upkeep::note_time(self, at);
        self.clock = at;
        self.position = pos;
        self.decided_at = pos;
        self.replayed = false;
        self.has_stalled = false;
        self.end_pauses(at);
        expire::credit_outage(self);
        self.swept = expire::sweep(self, at, pos);
        let ctx = ApplyContext { at, pos, fingerprint: 0 };
        self.pass_on_places(ctx);
        ctx
    }

    /// Offers the places that the command freed, and spills old idempotency entries.
    #[inline]
    pub(super) fn after_command(&mut self, ctx: ApplyContext) {
        self.pass_on_places(ctx);
        self.search_work = Default::default();
        self.spill(Timestamp::default());
    }

    /// Gives free places to the displaced bookings, and offers the rest to the waitlist.
    #[inline]
    fn pass_on_places(&mut self, ctx: ApplyContext) {
        upkeep::seat_if_due(self, ctx);
        offer::scan_if_due(self, ctx);
    }

    /// Runs a command's checks without applying it.
    pub(in crate::seat_map) fn refuse(
        &self,
        at: Timestamp,
        id: CommandId,
        body: &BodyRef<'_>,
    ) -> Result<(), Refusal> {
        restore::check_allowed(self, at, body)?;
        lookup::check_revision(self, at, body)?;
        let later = self.later_segments(at, body)?;
        if later.is_empty() {
            return self.refuse_one(at, id, body);
        }
        [body].into_iter().chain(&later).try_for_each(|body| match body.manage() {
            Some(Manage::Transfer(transfer)) => transfer::check(self, at, transfer).map(drop),
            _ => self.refuse_one(at, id, body),
        })
    }

    #[inline]
    fn later_segments(
        &self,
        at: Timestamp,
        body: &BodyRef<'_>,
    ) -> Result<Vec<BodyRef<'static>>, Refusal> {
        if self.has_splits { segments::later_commands(self, at, body) } else { Ok(Vec::new()) }
    }

    #[inline]
    fn refuse_one(&self, at: Timestamp, id: CommandId, body: &BodyRef<'_>) -> Result<(), Refusal> {
        let options = &body.options;
        match &body.op {
            // Its check frees the old places for a moment, which only apply can do.
            _ if options.exchange.is_some() => Ok(()),
            OpRef::Open(_) => Err(Refusal::TripExists),
            OpRef::Hold(hold) => {
                hold::check(self, at, hold.seats.numbers(), &hold::request(hold, options)).map(drop)
            }
            OpRef::HoldBest(best) => {
                let request = BestRequest { best, options, conditions: body.conditions() };
                hold_best::check(self, at, request).map(drop)
            }
            OpRef::HoldQuantity(hold) => hold_quantity::check(self, at, hold, options).map(drop),
            OpRef::Extend(extend) => extend::check(self, at, id, extend).map(drop),
            OpRef::BeginPayment(payment) => payment::check(self, at, id, payment).map(drop),
            OpRef::Confirm(confirm) => confirm::check(self, at, confirm).map(drop),
            OpRef::Release(release) => release::check(self, at, release).map(drop),
            OpRef::Cancel(cancel) => cancel::check(self, at, cancel, body.conditions()).map(drop),
            OpRef::Swap(swap) => swap::check(self, at, swap, options).map(drop),
            OpRef::Block(block) => block::check(self, at, block),
            OpRef::Unblock(unblock) => block::check_unblock(self, at, unblock).map(drop),
            OpRef::Freeze | OpRef::Thaw | OpRef::CloseSales => Ok(()),
            OpRef::Expire | OpRef::Forget { .. } => Ok(()),
            OpRef::ExpireNow(expire) => expire::check(self, at, expire),
            OpRef::Batch(commands) => check_batch_shape(id, commands),
            OpRef::Manage(manage) => match &***manage {
                Manage::JoinWaitlist(join) => waitlist::check_join(self, at, id, join).map(drop),
                Manage::LeaveWaitlist(hold) => waitlist::check_leave(self, at, *hold),
                // The others are rare and can be costly, so only apply checks them.
                _ => Ok(()),
            },
        }
    }

    /// Deduplicates and applies a command, then records its outcome.
    pub(in crate::seat_map) fn run(
        &mut self,
        at: Timestamp,
        pos: LogPosition,
        command: &CommandRef<'_>,
    ) -> Outcome {
        if let Some((decided_at, outcome)) = self.known(at, command) {
            return self.again(decided_at, outcome);
        }
        let mut copy = None;
        let canonical = self.to_canonical(&command.body, &mut copy);
        let hashed = match canonical {
            // Earlier stop ids are not kept, so a retry could not be resolved like the original.
            Ok(_) if command.body.names_stops() => &command.body,
            Ok(canonical) => canonical,
            Err(_) => &command.body,
        };
        let fingerprint = fingerprint::of(hashed);
        let ctx = ApplyContext { at, pos, fingerprint };
        let outcome = canonical.and_then(|canonical| {
            // The commands of a batch are deduplicated one by one, as they were sent.
            let is_batch = matches!(command.body.op, OpRef::Batch(_));
            self.decide(ctx, command.id.into(), if is_batch { &command.body } else { canonical })
        });
        self.remember(ctx, command, &outcome);
        outcome
    }

    /// Runs a new command, on every segment if it is for a split booking.
    #[inline]
    pub(super) fn decide(&mut self, ctx: ApplyContext, id: HoldId, body: &BodyRef<'_>) -> Outcome {
        restore::check_allowed(self, ctx.at, body)?;
        lookup::check_revision(self, ctx.at, body)?;
        let later = self.later_segments(ctx.at, body)?;
        // All segments change or none, so all are checked before the first is changed.
        if !later.is_empty() {
            self.refuse(ctx.at, id.into(), body)?;
        }
        let mut outcome = self.decide_one(ctx, id, body);
        for body in &later {
            // Segments share no leg, so one cannot change the checks of another.
            let reply = self.decide_one(ctx, id, body).expect("every segment was checked");
            // A receipt has the version after the last segment.
            if matches!(reply, Reply::Managed(_)) {
                outcome = Ok(reply);
            }
        }
        outcome
    }

    /// Dispatches a command to its handler.
    fn decide_one(&mut self, ctx: ApplyContext, id: HoldId, body: &BodyRef<'_>) -> Outcome {
        let options = &body.options;
        match &body.op {
            _ if options.exchange.is_some() => exchange::hold(self, ctx, id, body),
            OpRef::Open(_) => Err(Refusal::TripExists),
            OpRef::Hold(hold) => hold::apply(self, ctx, id, hold, options),
            OpRef::HoldBest(best) => {
                let request = BestRequest { best, options, conditions: body.conditions() };
                hold_best::apply(self, ctx, id, request)
            }
            OpRef::HoldQuantity(hold) => hold_quantity::apply(self, ctx, id, hold, options),
            OpRef::Extend(extend) => extend::apply(self, ctx, id.into(), extend),
            OpRef::BeginPayment(payment) => payment::apply(self, ctx, id.into(), payment),
            OpRef::Confirm(confirm) => confirm::apply(self, ctx, confirm),
            OpRef::Release(release) => release::apply(self, ctx, release),
            OpRef::Cancel(cancel) => cancel::apply(self, ctx, cancel, body.conditions()),
            OpRef::Swap(swap) => swap::apply(self, ctx, swap, options),
            OpRef::Block(block) => block::apply(self, ctx, id, block),
            OpRef::Unblock(unblock) => block::apply_unblock(self, ctx, unblock),
            OpRef::Freeze => sales::freeze(self, ctx),
            OpRef::Thaw => sales::thaw(self, ctx),
            OpRef::CloseSales => sales::close(self, ctx),
            OpRef::Expire => Ok(Reply::Expired { count: self.swept }),
            OpRef::Forget { before } => expire::forget(self, *before),
            OpRef::ExpireNow(expire) => expire::apply(self, ctx, expire),
            OpRef::Batch(commands) => batch::apply(self, ctx, id.into(), commands),
            OpRef::Manage(manage) => {
                let receipt = self.manage(ctx, id.into(), manage)?;
                // The receipt's version includes the offers that the command led to.
                self.pass_on_places(ctx);
                Ok(Reply::Managed(Receipt { version: self.version, ..receipt }))
            }
        }
    }

    fn manage(
        &mut self,
        ctx: ApplyContext,
        id: CommandId,
        manage: &Manage,
    ) -> Result<Receipt, Refusal> {
        match manage {
            Manage::Open(..) | Manage::OpenDetailed(..) | Manage::OpenFromFile(..) => {
                Err(Refusal::TripExists)
            }
            Manage::Update(update) => update::apply(self, ctx, id, update),
            Manage::CancelTrip => lifecycle::cancel(self, ctx, Cancellation::default()),
            &Manage::CancelTripIf(guard) => {
                lifecycle::cancel(self, ctx, Cancellation { guard, ..Cancellation::default() })
            }
            &Manage::CancelNotDeparted(guard) => {
                let how = Cancellation { guard, ran: Some(false), displace: false };
                lifecycle::cancel(self, ctx, how)
            }
            &Manage::CancelTripWith(how) => lifecycle::cancel(self, ctx, how),
            Manage::Delete { archive, force } => lifecycle::delete(self, ctx, *archive, *force),
            Manage::ArchiveIfDue => lifecycle::archive_if_due(self, ctx),
            Manage::SetChannel(spec) => channel::set(self, ctx, spec),
            Manage::SetClasses(changes) => fare_class::set_all(self, ctx, changes),
            Manage::SetClass(update) => fare_class::set(self, ctx, update),
            Manage::Bundle(step) => bundles::apply(self, ctx, step),
            Manage::Restore(step) => restore::apply(self, ctx, step),
            Manage::Load(booking) => load::apply(self, ctx, id.into(), booking),
            &Manage::PauseSales(pause) => Ok(sales::pause(self, ctx, pause)),
            Manage::Transfer(transfer) => transfer::apply(self, ctx, transfer),
            Manage::JoinWaitlist(join) => waitlist::join(self, ctx, id, join),
            Manage::LeaveWaitlist(hold) => waitlist::leave(self, ctx, *hold),
        }
    }
}
