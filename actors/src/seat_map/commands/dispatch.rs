//! Entry points: `check` before a command is proposed, and `apply` once it is committed.

use std::sync::Arc;

use mutants::{Mutant, planted};
use proto::ids::{CommandId, HoldId, LogPosition, Timestamp};

use super::{
    batch, block, cancel, canonical, confirm, expire, extend, hold, hold_best, hold_quantity,
    payment, release, sales, swap,
};
use crate::seat_map::codec::values::fingerprint;
use crate::seat_map::model::bounds::check_batch_shape;
use crate::seat_map::model::{
    ChangeKind, Check, Command, CommandBody, Open, Outcome, Refusal, Reply,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

impl SeatMap {
    /// Creates the state that results from the `Open` command `id`.
    pub fn open(
        at: Timestamp,
        pos: LogPosition,
        id: CommandId,
        open: &Arc<Open>,
    ) -> Result<Self, Refusal> {
        open.check()?;
        let mut map = Self::empty(Arc::clone(open), id);
        map.clock = at;
        (map.position, map.opened_at, map.decided_at) = (pos, pos, pos);
        map.record_trip_change(at, pos, ChangeKind::Opened);
        Ok(map)
    }

    /// The reply to the `Open` command.
    pub fn opened(&self) -> Reply {
        let zones = (0..).map(proto::ids::ZoneNo::new).take(self.open.layout.zones().len());
        let places = zones.map(|zone| self.open.layout.capacity(zone)).sum();
        Reply::Opened { places, legs: self.open.leg_count() }
    }

    /// Checks, without mutation, whether a command is a duplicate, is refused or must be proposed.
    ///
    /// A [`Check::Refuse`] matches what [`SeatMap::apply`] would return for the same time and
    /// state. A confirm that lost its seats is always proposed: its refusal leads to a refund, so
    /// it must be logged.
    pub fn check(&self, at: Timestamp, command: &Command) -> Check {
        if canonical::is_canonical(&command.body) {
            return self.check_canonical(at, command);
        }
        let mut canonical = command.clone();
        match self.canonical(&mut canonical) {
            Ok(()) => self.check_canonical(at, &canonical),
            Err(refusal) => match self.known(at, command) {
                Some((position, outcome)) => Check::Known(position, outcome),
                None => Check::Refuse(refusal),
            },
        }
    }

    /// Applies a committed command. A duplicate returns the original outcome.
    ///
    /// # Panics
    /// If `pos` is not after [`SeatMap::position`]. The caller must skip commands already applied.
    pub fn apply(&mut self, at: Timestamp, pos: LogPosition, command: &Command) -> Outcome {
        let again = pos <= self.position && planted(Mutant::AppliesTwice);
        let follows = pos > self.position || again;
        assert!(follows, "{pos} was applied before: the trip is at {}", self.position);
        let at = at.max(self.clock);
        self.clock = at;
        (self.position, self.decided_at) = (pos, pos);
        self.swept = expire::sweep(self, at, pos);
        if let CommandBody::Forget { before } = command.body {
            self.registry.forget_before(before, at);
        }
        if command.body.is_upkeep() {
            return Ok(Reply::Expired { count: self.swept });
        }
        if again {
            return self.decide(
                ApplyContext { at, pos, fingerprint: 0 },
                command.id.into(),
                &command.body,
            );
        }
        if canonical::is_canonical(&command.body) {
            return self.run(at, pos, command);
        }
        let mut canonical = command.clone();
        match self.canonical(&mut canonical) {
            Ok(()) => self.run(at, pos, &canonical),
            Err(refusal) => match self.known(at, command) {
                Some(known) => self.again(known),
                None => {
                    let outcome = Err(refusal);
                    self.remember((at, pos), fingerprint::of(&command.body), command, &outcome);
                    outcome
                }
            },
        }
    }

    pub(in crate::seat_map) fn check_canonical(&self, at: Timestamp, command: &Command) -> Check {
        if command.body.is_upkeep() {
            return Check::Propose;
        }
        if let Some((position, outcome)) = self.known(at, command)
            && !planted(Mutant::LooksAtTheSeatFirst)
        {
            return Check::Known(position, outcome);
        }
        let Err(refusal) = self.refuse(at, command.id, &command.body) else {
            return Check::Propose;
        };
        let counts = refusal.rests_on_counts();
        let lost_money = matches!(command.body, CommandBody::Confirm(_))
            && (counts || matches!(refusal, Refusal::HoldLost { .. }));
        let due = self.deadlines.earliest().is_some_and(|deadline| deadline <= at);
        if lost_money || due && counts { Check::Propose } else { Check::Refuse(refusal) }
    }

    /// Runs a command's checks without applying it.
    pub(in crate::seat_map) fn refuse(
        &self,
        at: Timestamp,
        id: CommandId,
        body: &CommandBody,
    ) -> Result<(), Refusal> {
        match body {
            CommandBody::Open(_) => Err(Refusal::TripExists),
            CommandBody::Hold(hold) => {
                hold::check(self, at, hold.seats.numbers(), &hold::request(hold))
            }
            CommandBody::HoldBest(best) => hold_best::check(self, at, best).map(drop),
            CommandBody::HoldQuantity(hold) => hold_quantity::check(self, at, hold).map(drop),
            CommandBody::Extend(extend) => extend::check(self, at, extend).map(drop),
            CommandBody::BeginPayment(payment) => payment::check(self, at, payment).map(drop),
            CommandBody::Confirm(confirm) => confirm::check(self, at, confirm).map(drop),
            CommandBody::Release(release) => release::check(self, at, release).map(drop),
            CommandBody::Cancel(cancel) => cancel::check(self, at, cancel).map(drop),
            CommandBody::Swap(swap) => swap::check(self, at, swap).map(drop),
            CommandBody::Block(block) => block::check(self, at, block),
            CommandBody::Unblock(unblock) => block::check_unblock(self, at, unblock).map(drop),
            CommandBody::Freeze | CommandBody::Thaw | CommandBody::CloseSales => Ok(()),
            CommandBody::Expire | CommandBody::Forget { .. } => Ok(()),
            CommandBody::ExpireNow(expire) => expire::check(self, at, expire),
            CommandBody::Batch(commands) => check_batch_shape(id, commands),
            CommandBody::WithOptions(with) => self.refuse(at, id, &with.base),
        }
    }

    /// Deduplicates and applies a canonical command, then records its outcome.
    pub(in crate::seat_map) fn run(
        &mut self,
        at: Timestamp,
        pos: LogPosition,
        command: &Command,
    ) -> Outcome {
        if let Some(known) = self.known(at, command) {
            return self.again(known);
        }
        let ctx = ApplyContext { at, pos, fingerprint: fingerprint::of(&command.body) };
        let outcome = self.decide(ctx, command.id.into(), &command.body);
        self.remember((at, pos), ctx.fingerprint, command, &outcome);
        outcome
    }

    /// Dispatches a new command to its handler.
    fn decide(&mut self, ctx: ApplyContext, id: HoldId, body: &CommandBody) -> Outcome {
        match body {
            CommandBody::Open(_) => Err(Refusal::TripExists),
            CommandBody::Hold(hold) => hold::apply(self, ctx, id, hold),
            CommandBody::HoldBest(best) => hold_best::apply(self, ctx, id, best),
            CommandBody::HoldQuantity(hold) => hold_quantity::apply(self, ctx, id, hold),
            CommandBody::Extend(extend) => extend::apply(self, ctx, extend),
            CommandBody::BeginPayment(payment) => payment::apply(self, ctx, payment),
            CommandBody::Confirm(confirm) => confirm::apply(self, ctx, confirm),
            CommandBody::Release(release) => release::apply(self, ctx, release),
            CommandBody::Cancel(cancel) => cancel::apply(self, ctx, cancel),
            CommandBody::Swap(swap) => swap::apply(self, ctx, swap),
            CommandBody::Block(block) => block::apply(self, ctx, id, block),
            CommandBody::Unblock(unblock) => block::apply_unblock(self, ctx, unblock),
            CommandBody::Freeze => sales::freeze(self, ctx),
            CommandBody::Thaw => sales::thaw(self, ctx),
            CommandBody::CloseSales => sales::close(self, ctx),
            CommandBody::Expire | CommandBody::Forget { .. } => Ok(Reply::Expired { count: 0 }),
            CommandBody::ExpireNow(expire) => expire::apply(self, ctx, expire),
            CommandBody::Batch(commands) => batch::apply(self, ctx, id.into(), commands),
            CommandBody::WithOptions(with) => {
                let reply = self.decide(ctx, id, &with.base)?;
                self.set_options(id, &with.options);
                Ok(reply)
            }
        }
    }
}
