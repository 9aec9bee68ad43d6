//! Runs the exchanges of a plan, and plans again for those that fail.
//!
//! An exchange fails if its booking or its target has changed since the plan, or if a trip is
//! unavailable. It is then settled, so that it is known to have happened or not, before its booking
//! gets another one.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use actors::ids::{HoldId, TripId};
use actors::seat_map::rebook::Target;
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proto::pb::{self, LeftReason, Problem};
use tokio::time::sleep;
use tracing::warn;

use super::Run;
use super::plan::{PlannedExchange, Step, left};
use crate::bundle::coordinator;
use crate::wire::exchange::new_exchange;

/// The exchanges that run at the same time, and so share the writes of their logs.
const CONCURRENT_EXCHANGES: usize = 128;

/// A round starts no further exchange after this many have failed. An unavailable trip would
/// otherwise make each of them wait for its timeout, with the targets paused.
const MAX_FAILURES_PER_ROUND: usize = CONCURRENT_EXCHANGES;

/// Bounds a run on a cluster that is so busy that each round moves only a few bookings.
const MAX_ROUNDS: usize = 16;

/// The wait before a round, by the number of rounds in a row that have moved no booking. After
/// the last the run gives up. Together they outlast an election, and the recovery of another node's
/// exchange.
const RETRY_DELAYS: [Duration; 4] = [
    Duration::from_millis(20),
    Duration::from_millis(250),
    Duration::from_secs(1),
    Duration::from_secs(2),
];

/// A booking of the first plan.
struct Entry {
    step: Step,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// Its step has an exchange that has not been started.
    Planned,
    /// That exchange has failed, or its outcome is unknown.
    Unsettled,
    /// That exchange has not happened, and never will.
    Failed,
    Moved,
    /// Its step has no exchange.
    Left,
    /// Another client has cancelled, moved or seated it.
    Gone,
}

impl Run {
    /// The targets must be paused.
    pub(super) async fn move_all(&self) -> Result<pb::RebookResponse, Problem> {
        let targets = self.settled_targets().await?;
        let parties = self.parties().await?;
        let remaining = parties.remaining;
        let steps = self.plan(parties.list, targets).await?;
        let mut entries = Vec::from_iter(steps.into_iter().map(Entry::new));
        self.run_round(&mut entries).await;
        let mut idle_rounds = 0;
        for _ in 1..MAX_ROUNDS {
            if idle_rounds == RETRY_DELAYS.len() || !entries.iter().any(Entry::is_unfinished) {
                break;
            }
            sleep(RETRY_DELAYS[idle_rounds]).await;
            let moved_before = count_moved(&entries);
            self.settle_round(&mut entries).await;
            match self.plan_again(&mut entries).await {
                Ok(()) => self.run_round(&mut entries).await,
                Err(why) => self.report("cannot plan a rebooking again", &why),
            }
            idle_rounds = if count_moved(&entries) > moved_before { 0 } else { idle_rounds + 1 };
        }
        self.settle_round(&mut entries).await;
        let bookings = entries.into_iter().filter_map(Entry::into_booking).collect();
        Ok(pb::RebookResponse { bookings, remaining, ..Default::default() })
    }

    /// The targets, after the holds of interrupted exchanges have been confirmed or released.
    async fn settled_targets(&self) -> Result<Vec<Target>, Problem> {
        let targets = self.targets().await?;
        let mut unfinished = Vec::<(TripId, HoldId)>::new();
        for (trip, target) in self.request.targets.iter().zip(&targets) {
            unfinished.extend(target.unfinished.iter().map(|&id| (trip.clone(), id)));
        }
        if unfinished.is_empty() {
            return Ok(targets);
        }
        let settle =
            |(trip, id): (TripId, HoldId)| async move { self.settle(&trip, id).await.map(drop) };
        let settled = stream::iter(unfinished).map(settle).buffer_unordered(CONCURRENT_EXCHANGES);
        settled.try_collect::<()>().await?;
        self.targets().await
    }

    /// A failed exchange leaves its places free, so those without room get another chance too.
    async fn plan_again(&self, entries: &mut [Entry]) -> Result<(), Problem> {
        let targets = self.settled_targets().await?;
        let mut parties = self.parties().await?.list;
        let open = entries.iter_mut().filter(|entry| entry.needs_plan());
        let mut open = BTreeMap::from_iter(open.map(|it| (it.step.party.hold.clone(), it)));
        parties.retain(|party| open.contains_key(&party.hold));
        for step in self.plan(parties, targets).await? {
            let entry = open.remove(&step.party.hold).expect("only open entries were planned");
            *entry = Entry::new(step);
        }
        open.into_values().for_each(|entry| entry.state = State::Gone);
        Ok(())
    }

    async fn run_round(&self, entries: &mut [Entry]) {
        let failures = &AtomicUsize::new(0);
        let mut exchanges = Vec::new();
        for entry in entries.iter_mut().filter(|entry| entry.state == State::Planned) {
            exchanges.push(async move {
                if failures.load(Ordering::Relaxed) >= MAX_FAILURES_PER_ROUND {
                    return;
                }
                let result = self.exchange(entry.exchange()).await;
                entry.state = if result.is_ok() { State::Moved } else { State::Unsettled };
                if let Err(why) = result
                    && failures.fetch_add(1, Ordering::Relaxed) == 0
                {
                    self.report("an exchange of a rebooking has failed", &why);
                }
            });
        }
        run_concurrently(exchanges).await;
    }

    async fn exchange(&self, planned: &PlannedExchange) -> Result<(), Problem> {
        // As a retry it is shed after the holds of the public.
        let (resent, is_rebooking) = (true, true);
        let new = new_exchange(planned.request.clone(), resent, is_rebooking)?;
        let _running = self.leaders.node().bundle_pause.coordinators.read().await;
        coordinator::exchange(&*self.leaders, new, true).await.map(drop)
    }

    /// An exchange that cannot be settled now stays as it is.
    async fn settle_round(&self, entries: &mut [Entry]) {
        let mut settlements = Vec::new();
        for entry in entries.iter_mut().filter(|entry| entry.state == State::Unsettled) {
            settlements.push(async move {
                let PlannedExchange { target, id, .. } = entry.exchange();
                if let Ok(is_booked) = self.settle(target, *id).await {
                    entry.state = if is_booked { State::Moved } else { State::Failed };
                }
            });
        }
        run_concurrently(settlements).await;
    }

    fn report(&self, what: &str, why: &Problem) {
        warn!(trip = %self.request.source, why = %why.sentence(), "{what}");
    }
}

fn count_moved(entries: &[Entry]) -> usize {
    entries.iter().filter(|entry| entry.state == State::Moved).count()
}

async fn run_concurrently(work: Vec<impl Future<Output = ()>>) {
    stream::iter(work).buffer_unordered(CONCURRENT_EXCHANGES).collect().await
}

impl Entry {
    fn new(step: Step) -> Self {
        Self { state: if step.exchange.is_some() { State::Planned } else { State::Left }, step }
    }

    fn exchange(&self) -> &PlannedExchange {
        self.step.exchange.as_ref().expect("a booking that is not left has an exchange")
    }

    fn is_unfinished(&self) -> bool {
        matches!(self.state, State::Planned | State::Unsettled | State::Failed)
    }

    fn needs_plan(&self) -> bool {
        let lacks_room =
            self.state == State::Left && self.step.booking.left() == LeftReason::NoRoom;
        lacks_room || matches!(self.state, State::Planned | State::Failed)
    }

    fn into_booking(self) -> Option<pb::Rebooking> {
        match self.state {
            State::Moved => {
                let new_hold_id = Bytes::copy_from_slice(self.exchange().id.as_bytes());
                Some(pb::Rebooking { new_hold_id, ..self.step.booking })
            }
            State::Left => Some(self.step.booking),
            State::Planned | State::Unsettled | State::Failed => {
                Some(left(&self.step.party, LeftReason::TryAgain))
            }
            State::Gone => None,
        }
    }
}
