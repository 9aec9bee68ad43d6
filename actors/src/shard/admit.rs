//! Admission: each client command is answered immediately or proposed.

use std::sync::Arc;

use mutants::{Mutant, hook, planted};

use super::awaiting_leader::AwaitingLeader;
use super::batch::{CommandBatch, Payload, Queued};
use super::eviction::Shedding;
use super::fairness::LoadSampler;
use super::finality::{self, Source};
use super::mailbox::{Mailbox, Overload};
use super::prefetch::{PREFETCH_WINDOW, find_trips};
use super::tenants::Tenants;
use super::{Shard, closed, deletion, discard};
use crate::ids::{LogPosition, Timestamp};
use crate::limits::MAX_COUNTED_GAP_MS;
use crate::log::sequencer::QueueTiming;
use crate::request::{Answer, Failure, Waiter};
use crate::seat_map::codec::{self, Layouts};
use crate::seat_map::{
    Check, Command, CommandRef, Manage, OpRef, Outcome, Refusal, Reply, ReplyStatus, SeatMap,
    derived_id, gate,
};
use crate::telemetry::spans;
use crate::trips::trip::CommandContext;

/// What decides whether a command may wait for the log, before any trip is read.
pub(super) struct Admission {
    /// Commands in the mailbox, shared with the handles.
    pub(super) mailbox: Arc<Mailbox>,
    load: LoadSampler,
    pub(super) tenants: Tenants,
    pub(super) awaiting_leader: AwaitingLeader,
}

impl Admission {
    pub(super) fn new(mailbox: Arc<Mailbox>) -> Self {
        Self {
            mailbox,
            load: LoadSampler::default(),
            tenants: Tenants::default(),
            awaiting_leader: AwaitingLeader::None,
        }
    }

    /// Samples a batch, and tells the handles if other trips or tenants are now the busiest.
    fn observe(&mut self, requests: &[Queued]) {
        if self.load.observe(requests, &self.tenants) {
            self.mailbox.hot.lock().clone_from(&self.load.hot);
        }
    }
}

/// The result of the pre-check.
enum Decision {
    Answer(Response),
    Propose,
    /// Propose it, and have its damaged trip removed.
    Discard,
}

/// An answer, with its status unless the answer implies it.
pub(super) struct Response {
    pub(super) answer: Answer,
    pub(super) status: Option<Box<ReplyStatus>>,
}

impl Response {
    /// Adapts the refusal of a command that opens a trip. Only the answer changes, so this needs no
    /// cluster version.
    #[inline]
    pub(super) fn for_open(mut self, trip: &str, command: &CommandRef<'_>) -> Self {
        let Answer::Decided { outcome: Err(refusal), .. } = &mut self.answer else { return self };
        if command.body.opening().is_none() {
            return self;
        }
        // A caller that opens an existing trip without an id has not reused one.
        if *refusal == Refusal::IdReused && command.id == derived_id::of_open(trip) {
            *refusal = Refusal::TripExists;
        }
        // The stored refusal is deleted with the trip, and a delayed attempt then opens it again.
        // So the answer is neither final nor replayed, which clients also take as final.
        self.status = None;
        self
    }
}

impl From<Answer> for Response {
    fn from(answer: Answer) -> Self {
        Self { answer, status: None }
    }
}

/// Values shared by all commands of a batch.
struct AdmitContext<'a> {
    /// The buffer of the batch.
    bytes: &'a [u8],
    /// The log time.
    now: Timestamp,
    /// The time against which client deadlines are checked.
    monotonic_ms: u64,
    /// Whether the leader may answer without the log.
    may_answer: bool,
    /// Whether hold tracing is enabled.
    traced: bool,
    shedding: Shedding,
    /// Whether the cluster is closed for the sender.
    is_closed: bool,
}

/// One command of a batch.
#[derive(Clone, Copy)]
struct Incoming<'a> {
    request: &'a Queued,
    command: &'a CommandRef<'a>,
    /// Its trip's number in the directory, if the trip exists.
    number: Option<u32>,
}

/// Where an outcome was decided.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    pub(super) position: LogPosition,
    pub(super) source: Source,
}

impl Decision {
    /// A closed cluster still tells a retry what its command did. Any other answer could be wrong,
    /// because it rests on a state that lacks sales.
    fn only_replay(self) -> Self {
        let is_replay =
            |response: &Response| response.status.as_ref().is_some_and(|it| it.replayed);
        match self {
            Self::Answer(response) if is_replay(&response) => Self::Answer(response),
            _ => Self::Answer(Answer::Failed(Failure::Closed).into()),
        }
    }

    fn code(&self) -> &'static str {
        match self {
            Self::Answer(response) => response.answer.code(),
            Self::Propose | Self::Discard => "PROPOSE",
        }
    }
}

impl Shard {
    pub(super) fn admit(&mut self, batch: CommandBatch, since_ms: u64) {
        let CommandBatch { mut requests, waiters, bytes, while_closed } = batch;
        let monotonic_ms = self.clock.monotonic_ms();
        self.admission.mailbox.dequeued(requests.len(), monotonic_ms.saturating_sub(since_ms));
        let leadership = self.leadership();
        if !leadership.leads {
            let failure = Failure::NotLeader { leader: leadership.leader };
            for (request, waiter) in requests.iter().zip(waiters) {
                let mut command = CommandRef::default();
                request.payload.read(&bytes, &mut command);
                if spans::is_followed() {
                    self.trace_admit(&request.trip, &command, failure.code());
                }
                self.answers.answer(command.body.kind() as usize, waiter, Answer::Failed(failure));
            }
            return;
        }
        let has_time = self.proposer.set_clock_for(&mut self.clock, leadership.term);
        self.propose_upgrade();
        self.admission.observe(&requests);
        let now = self.now();
        // After a long gap, only the next entry says which idempotency records are left.
        let follows_gap = now.ms_since(self.progress.applied.at) > MAX_COUNTED_GAP_MS;
        let context = AdmitContext {
            bytes: &bytes,
            shedding: self.shedding(),
            now,
            monotonic_ms,
            may_answer: leadership.may_answer && has_time && !follows_gap,
            traced: spans::is_followed(),
            is_closed: !while_closed && self.is_closed(),
        };
        for request in &mut requests {
            if let Payload::Unencoded(command) = &mut request.payload {
                command.body.rank_by_stage();
            }
        }
        let mut waiters = waiters.into_iter();
        let mut commands = Vec::new();
        for window in requests.chunks(PREFETCH_WINDOW) {
            let numbers = find_trips(&self.directory, window.iter().map(|it| it.trip.as_str()));
            commands.resize_with(window.len(), CommandRef::default);
            window.iter().zip(&mut commands).for_each(|(it, into)| it.payload.read(&bytes, into));
            self.fetch_trips(&commands, &numbers);
            let found = window.iter().zip(&commands).zip(numbers);
            for (((request, command), number), waiter) in found.zip(&mut waiters) {
                self.admit_one(&context, Incoming { request, command, number }, waiter);
            }
        }
    }

    fn admit_one(&mut self, context: &AdmitContext<'_>, incoming: Incoming<'_>, waiter: Waiter) {
        let Incoming { request, command, number } = incoming;
        if let Some(number) = number {
            self.answers.hot_trips.count(number);
        }
        let required = command.body.min_version();
        let decision = if request.wanted_until_ms <= context.monotonic_ms {
            Decision::Answer(Answer::Failed(Failure::Late).into())
        } else if required > self.proposer.sequencer.version() {
            // A replica of the previous release could not apply it.
            Decision::Answer(Answer::Failed(Failure::VersionInactive { required }).into())
        } else if context.is_closed && closed::is_sale(&command.body) {
            self.precheck(context, incoming).only_replay()
        } else {
            self.precheck(context, incoming)
        };
        let trip = &request.trip;
        let kind = command.body.kind() as usize;
        if context.traced {
            self.trace_admit(trip, command, decision.code());
        }
        let discards = matches!(decision, Decision::Discard);
        if let Decision::Answer(answer) = decision {
            self.answers.metrics.before_log += 1;
            return self.answers.answer(kind, waiter, answer.for_open(trip.as_str(), command));
        }
        let waiter = Some(waiter);
        hook!(let waiter = super::planted::answer_early(self, context.now, trip, command, waiter));
        let encoded;
        let (bytes, digest_lease) = match &request.payload {
            Payload::Encoded(range) => (&context.bytes[range.clone()], None),
            Payload::Unencoded(owned) => {
                let (layouts, lease) = self.layouts_for(owned, context.now);
                encoded = codec::encode_command(owned, layouts);
                (encoded.as_slice(), lease)
            }
        };
        let max_wait_ms = self.admission.load.hot.max_wait_ms(request);
        let timing = QueueTiming {
            now_ms: context.monotonic_ms,
            max_wait_ms,
            wanted_until_ms: request.wanted_until_ms,
            digest_lease,
        };
        let pushed = if discards {
            self.push_discard(timing, trip, command, bytes, waiter)
        } else {
            self.proposer.sequencer.push(timing, trip, bytes, waiter)
        };
        match pushed {
            Ok(()) => {
                let window_ms = self.proposer.sequencer.idempotency_window_ms;
                self.admission.tenants.count(trip.as_str(), context.monotonic_ms, window_ms);
            }
            Err((Some(waiter), failure)) => {
                self.admission.mailbox.set_overload(Overload::Queue);
                self.answers.answer(kind, waiter, Answer::Failed(failure));
            }
            Err((None, _)) => {}
        }
    }

    /// The pre-check can only refuse or replay a stored outcome. It relies on trip state only while
    /// `may_answer`: a leader that may have been deposed must go through the log.
    fn precheck(&mut self, context: &AdmitContext<'_>, incoming: Incoming<'_>) -> Decision {
        let Incoming { request, command, number } = incoming;
        let now = context.now;
        let may_answer = context.may_answer;
        // A deletion may have been recorded by the shard rather than the trip.
        if let Some(Manage::Delete { .. }) = command.body.manage() {
            return match number.filter(|&number| self.is_unreadable(number)) {
                Some(number) => self.precheck_damaged(now, incoming, number),
                None => Decision::Propose,
            };
        }
        let Some(number) = number else {
            if may_answer && command.body.opening().is_none() {
                return refused(LogPosition::default(), Refusal::TripNotFound);
            }
            return propose_if_decodable(request);
        };
        let tick = self.upkeep.tick;
        let settings = self.progress.read_settings(self.proposer.sequencer.version());
        let trip = match self.directory.activate(number) {
            Ok(Some(trip)) => trip,
            Ok(None) => return Decision::Answer(Answer::Failed(Failure::Fenced).into()),
            Err(_) => {
                if self.is_damage(number) {
                    return self.precheck_damaged(now, incoming, number);
                }
                // Apply will hit the same error and stop the replica with the reason.
                return propose_if_decodable(request);
            }
        };
        trip.touched_at_tick = tick;
        let Ok(check) = trip.admit(now, settings, command) else {
            return Decision::Answer(
                Answer::Failed(
                    self.directory.spill.check().map_or(Failure::Stopped, |()| Failure::Fenced),
                )
                .into(),
            );
        };
        let map = trip.map();
        // Only the log says whether an overdue hold has expired or is extended by an outage.
        let is_settled = map.next_deadline().is_none_or(|deadline| now < deadline)
            || matches!(check, Check::Refuse(Refusal::SeatsTaken(_)));
        let may_answer = is_settled && (may_answer || planted(Mutant::IgnoresTheLease));
        match check {
            Check::Known(position, outcome) if may_answer => {
                let origin = Origin { position, source: Source::Replay };
                Decision::Answer(decided(map, origin, command, outcome))
            }
            // This refusal is not stored, so a delayed duplicate could still succeed. Retries
            // therefore go through the log.
            Check::Refuse(refusal) if may_answer && !must_store_outcome(request) => {
                let origin = Origin { position: map.position(), source: Source::Precheck };
                Decision::Answer(decided(map, origin, command, Err(refusal)))
            }
            _ if context.shedding.rejects(&command.body, &check) => self.shed(Overload::Memory),
            _ if self
                .admission
                .tenants
                .shedding(request.trip.as_str())
                .rejects(&command.body, &check) =>
            {
                self.shed(Overload::Tenant)
            }
            _ => propose_if_decodable(request),
        }
    }

    /// The pre-check of a command whose trip is damaged.
    #[cold]
    fn precheck_damaged(&self, now: Timestamp, incoming: Incoming<'_>, number: u32) -> Decision {
        let Incoming { request, command, .. } = incoming;
        let fail = |failure| Decision::Answer(Answer::Failed(failure).into());
        if !self.is_beyond_repair(number) {
            return fail(Failure::NotLeader { leader: None });
        }
        // A late retry of an earlier deletion must not remove this trip.
        let version = self.proposer.sequencer.version();
        let settings = self.progress.read_settings(version);
        let after_all =
            CommandContext { at: now, position: LogPosition::from_packed(u64::MAX), settings };
        match deletion::replay(&self.directory.spill, after_all, request.trip.as_str(), command) {
            Ok(Some(first)) => return Decision::Answer(first),
            Ok(None) => {}
            Err(_) => return fail(Failure::NotLeader { leader: None }),
        }
        if !discard::may_discard(command) {
            return fail(Failure::TripDamaged);
        }
        if !version.has(gate::DISCARDS) {
            return fail(Failure::VersionInactive { required: gate::DISCARDS });
        }
        match propose_if_decodable(request) {
            Decision::Propose => Decision::Discard,
            refusal => refusal,
        }
    }

    fn shed(&mut self, cause: Overload) -> Decision {
        self.answers.metrics.shed_commands += 1;
        self.admission.mailbox.set_overload(cause);
        Decision::Answer(Answer::Failed(Failure::Overloaded).into())
    }

    /// Sends a layout by its digest if every replica will have it. Returns the lease for that.
    fn layouts_for(&self, command: &Command, now: Timestamp) -> (Layouts, Option<Timestamp>) {
        let open = match command.body.manage() {
            Some(Manage::Restore(step)) => step.source().map(|source| &source.open),
            _ => command.body.opens().map(|(open, _)| open),
        };
        let Some(open) = open else { return (Layouts::ByDigest, None) };
        match self.digest_lease(open.layout.digest(), now) {
            Some(until) => (Layouts::ByDigest, Some(until)),
            None => (Layouts::Inline, None),
        }
    }

    /// Handles a failed proposal.
    pub(super) fn failed(&mut self, proposal: u64, error: raft::ProposeError) {
        self.proposer.sequencer.outage.rejected();
        let failure = match error {
            raft::ProposeError::Lapsed(payload) => match self.requeue(proposal, &payload) {
                true => return,
                false => Failure::NotLeader { leader: None },
            },
            raft::ProposeError::NotLeader(leader) => Failure::NotLeader { leader },
            raft::ProposeError::Unknown => Failure::Unknown,
        };
        let proposed = self.proposer.sequencer.complete(proposal).unwrap_or_default();
        self.answers.fail_waiters(proposed.waiters, failure);
        self.upkeep.audits.answer(proposal, Err(failure));
        // Redirect unproposed commands to the new leader.
        if let Failure::NotLeader { leader } = failure {
            self.redirect_pending(leader);
        }
    }

    /// Entries in flight are still applied or failed by the log that they were proposed to.
    pub(super) fn attach(&mut self, log: Arc<dyn raft::ShardLog>) {
        hook!(super::planted::forget_log_time(self));
        self.proposer.attach(log);
        self.proposer.follow_peers(&mut self.clock, false);
    }

    /// Answers every waiting command once the replica has stopped. Later ones are redirected.
    pub(super) fn detach(&mut self) {
        self.proposer.log = None;
        self.stop_waiting();
        self.abandon_proposals();
    }

    /// Answers the commands that wait for a log which will not complete them.
    pub(super) fn abandon_proposals(&mut self) {
        for waiters in self.proposer.sequencer.drain_in_flight() {
            self.answers.fail_waiters(waiters, Failure::Unknown);
        }
        self.redirect_pending(None);
    }

    pub(super) fn redirect_pending(&mut self, leader: Option<u64>) {
        for waiters in self.proposer.sequencer.drain_pending() {
            self.answers.fail_waiters(waiters, Failure::NotLeader { leader });
        }
        for mark in self.proposer.sequencer.drain_marks() {
            self.upkeep.audits.answer(mark, Err(Failure::NotLeader { leader }));
        }
    }
}

/// Whether the outcome must be stored even if it is a refusal.
fn must_store_outcome(request: &Queued) -> bool {
    request.resent && !planted(Mutant::RefusesCopiesUnremembered)
}

/// Proposes a command, provided it can be decoded. An undecodable entry would stop every replica.
/// Encoded commands were checked by their batch.
fn propose_if_decodable(request: &Queued) -> Decision {
    match &request.payload {
        Payload::Unencoded(command) if let Err(refusal) = command.check_readable() => {
            refused(LogPosition::default(), refusal)
        }
        _ => Decision::Propose,
    }
}

fn refused(position: LogPosition, refusal: Refusal) -> Decision {
    Decision::Answer(Answer::Decided { outcome: Err(refusal), position, layout: None }.into())
}

/// Builds the answer, attaching the layout if it has to name assigned or conflicting seats.
pub(super) fn decided(
    map: &SeatMap,
    Origin { position, source }: Origin,
    command: &CommandRef<'_>,
    outcome: Outcome,
) -> Response {
    let replayed = source == Source::Replay;
    let is_final = match &outcome {
        Ok(_) => false,
        Err(refusal) => finality::is_final(map, source, command, refusal),
    };
    let names_seats = match &outcome {
        Ok(Reply::Held(_)) => !matches!(command.body.op, OpRef::Hold(_)),
        Ok(Reply::Batch(_)) => true,
        Ok(_) => false,
        Err(refusal) => !matches!(refusal, Refusal::UnknownHold | Refusal::IdReused),
    };
    let layout = names_seats
        .then(|| if replayed { map.definition_at(position) } else { map.trip() }.layout.clone());
    let needs_status = replayed
        || is_final
        || match outcome {
            Ok(Reply::Held(_)) => {
                let options = &command.body.options;
                command.body.names_stops() || options.wants_class() || options.split_seats
            }
            Ok(Reply::Confirmed { hold, .. }) => map.may_have_moved(hold),
            Ok(
                Reply::Extended { .. }
                | Reply::Paying { .. }
                | Reply::Cancelled { left: 1.., .. }
                | Reply::Swapped(_)
                | Reply::Batch(_)
                | Reply::Managed(_),
            ) => true,
            _ => false,
        };
    let status = needs_status.then(|| {
        let status = map.status_ref(command, &outcome, replayed.then_some(position));
        Box::new(ReplyStatus { is_final, ..status })
    });
    Response { answer: Answer::Decided { outcome, position, layout }, status }
}
