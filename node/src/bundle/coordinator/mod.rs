//! Runs the commands of a bundle on its trips.
//!
//! The coordinator has no state of its own. The lead part stores the trips and the decision, so any
//! number of coordinators may work on one bundle at once, and any of them may stop at any point.
//! The protocol is described in `docs/adr/0020-the-lead-part-decides-a-bundle.md`.

mod part;
mod request;

use std::cmp::Reverse;

use actors::ids::{HoldId, TripId};
use actors::seat_map::limits::MAX_BUNDLE_FAILURE_BYTES;
use actors::seat_map::{
    BundleAction, BundleMark, BundleStage, BundleStep, Cancel, Command, CommandBody, LatePolicy,
    Manage, Part, derived_id,
};
use futures::future::join_all;
use mutants::InventoryMutant;
use prost::Message as _;
use proto::code::{Retry, meaning};
use proto::pb::{self, Code, HoldState, Problem, RunPartResponse};

use self::part::{is_live, is_pinned, mark_of, overall_state, trip_id, was_confirmed};
use self::request::check_trips;
pub use self::request::{NewBundle, NewPart};

/// Bundles of up to this many parts take their trips one at a time, so that of any two that compete
/// one succeeds. Larger ones take the lead trip first, and then all others at once.
const MAX_SEQUENTIAL_PARTS: usize = 4;

type PartResult = Result<RunPartResponse, Problem>;

/// Reaches the leaders of trips.
pub trait Trips: Sync {
    /// Runs `command`, if any, and then reads the hold `bundle`. A refusal is an error. With
    /// `resent`, the trip records it.
    fn run(
        &self,
        trip: &TripId,
        bundle: HoldId,
        command: Option<Command>,
        resent: bool,
    ) -> impl Future<Output = PartResult> + Send;
}

/// Holds every part, or releases those it got.
///
/// The other parts record their refusals, so that concurrent copies of a request agree. So does a
/// lead part that is not the first of the request: a refusal by a later trip is then final,
/// whichever trip leads. A sold-out season still refuses without a log write.
pub async fn hold(trips: &impl Trips, new: NewBundle) -> Result<pb::HoldBundleResponse, Problem> {
    let NewBundle { id, mut parts, request_hash, same_seats, resent } = new;
    let order: Vec<_> = parts.iter().map(|part| part.trip.clone()).collect();
    // Ids often end with the date, and then the lead trip is the last to be archived.
    parts.sort_by_key(|part| Reverse(part.trip.clone()));
    check_trips(&parts)?;
    let mut mark = BundleMark::default();
    (mark.lead_trip, mark.request_hash) = (parts[0].trip.to_string(), request_hash);
    let mut lead_mark = mark.clone();
    lead_mark.trips = order.iter().map(TripId::to_string).collect();
    mark.follows_lead = same_seats;
    let (lead_trip, command) = parts.remove(0).command(id, lead_mark)?;
    parts.iter().try_for_each(|part| part.clone().command(id, mark.clone()).map(drop))?;

    let is_later_trip = !same_seats && lead_trip != order[0];
    let lead = trips.run(&lead_trip, id, Some(command), resent || is_later_trip).await;
    let bundle =
        Bundle::new(trips, id, lead_trip.clone(), lead.map_err(|why| at(&lead_trip, why))?)?;
    if let Some(failure) = stored_failure(&bundle.mark, false) {
        bundle.step_others(abort_action(None, false)).await;
        return Err(Problem { replayed: true, ..failure });
    }
    if !is_live(&bundle.lead) || bundle.mark.stage() != BundleStage::Open {
        return bundle.held(Vec::new()).await;
    }
    let seats = &bundle.lead.granted_seats;
    let parts =
        parts.into_iter().map(|part| if same_seats { part.with_seats(seats) } else { part });
    let commands = parts.map(|part| part.command(id, mark.clone()));
    let commands = commands.collect::<Result<Vec<_>, _>>()?;
    let wave = if order.len() <= MAX_SEQUENTIAL_PARTS { 1 } else { commands.len() };
    let mut held = Vec::new();
    for wave in commands.chunks(wave) {
        let results = bundle.run_all(wave.to_vec(), true).await;
        if let Some(cause) = first_error(&results, |why| meaning(why.code()).retry != Retry::SameId)
        {
            return match bundle.abort(Some(&cause), false).await? {
                Some((lead, _)) => Err(stored_failure(&mark_of(&lead)?, false).unwrap_or(cause)),
                None => bundle.held(Vec::new()).await,
            };
        }
        first_error(&results, |_| true).map_or(Ok(()), |why| Err(unknown(why)))?;
        held.extend(results);
    }
    bundle.held(held).await
}

/// Runs an `Extend` or `BeginPayment` for the id of the bundle on every part.
pub async fn change(
    trips: &impl Trips,
    trip: &TripId,
    id: HoldId,
    command: Command,
    resent: bool,
) -> Result<pb::Bundle, Problem> {
    let bundle = Bundle::open(trips, trip, id).await?;
    let mut parts = bundle.read_others().await;
    parts.insert(0, (bundle.lead_trip.clone(), Ok(bundle.lead.clone())));
    let (mut ended, mut live) = (Vec::new(), Vec::new());
    for (trip, part) in &parts {
        if let Ok(part) = part {
            let commands = if is_live(part) { &mut live } else { &mut ended };
            commands.push((trip.clone(), command.clone()));
        }
    }
    // A part that has ended refuses, or repeats its first answer, before any other is changed.
    let mut results = all_succeeded(bundle.run_all(ended, resent).await)?;
    first_error(&parts, |_| true).map_or(Ok(()), Err)?;
    results.extend(all_succeeded(bundle.run_all(live, resent).await)?);
    bundle.describe(results).await
}

/// Confirms every part, or releases them all.
pub async fn confirm(
    trips: &impl Trips,
    trip: &TripId,
    id: HoldId,
    late: Option<LatePolicy>,
) -> Result<pb::Bundle, Problem> {
    Bundle::open(trips, trip, id).await?.confirm(late).await
}

/// Releases every part, unless the bundle is confirmed.
pub async fn release(trips: &impl Trips, trip: &TripId, id: HoldId) -> Result<pb::Bundle, Problem> {
    let bundle = Bundle::open(trips, trip, id).await?;
    let aborted = match bundle.is_lead_behind || bundle.has_confirmed_part().await {
        true => None,
        false => bundle.abort(None, false).await?,
    };
    let Some((lead, mut results)) = aborted else {
        return Err(Problem::new(
            Code::HoldConfirmed,
            "the bundle is confirmed; cancel it instead",
        ));
    };
    first_error(&results, |why| !is_refusal(why)).map_or(Ok(()), |why| Err(unknown(why)))?;
    results.push((bundle.lead_trip.clone(), Ok(lead)));
    bundle.describe(results).await
}

/// Cancels the remaining parts of a confirmed bundle.
pub async fn cancel(trips: &impl Trips, trip: &TripId, id: HoldId) -> Result<pb::Bundle, Problem> {
    let bundle = Bundle::open(trips, trip, id).await?;
    if !bundle.is_committed() {
        let message = "the bundle is not confirmed; release it instead";
        return Err(Problem::new(Code::HoldNotConfirmed, message));
    }
    if bundle.lost_lead.is_some() {
        let message = "the bundle's lead part no longer exists; cancel each part on its own trip";
        return Err(Problem::new(Code::NotSupported, message));
    }
    let body = CommandBody::Cancel(Cancel { hold: id, part: Part::All });
    let command = Command { id: derived_id::of(&body).expect("a cancel has a derived id"), body };
    let commands = bundle.order.iter().map(|trip| (trip.clone(), command.clone())).collect();
    let results = bundle.run_all(commands, false).await;
    first_error(&results, |why| !is_refusal(why)).map_or(Ok(()), |why| Err(unknown(why)))?;
    bundle.describe(results).await
}

/// Reads every part.
pub async fn get(trips: &impl Trips, trip: &TripId, id: HoldId) -> Result<pb::Bundle, Problem> {
    Bundle::open(trips, trip, id).await?.describe(Vec::new()).await
}

/// Completes the confirm that pinned a part. Returns whether this call has settled the bundle,
/// either way. After an error, the part is reported as stalled again.
pub async fn recover(trips: &impl Trips, trip: &TripId, id: HoldId) -> Result<bool, Problem> {
    let part = trips.run(trip, id, None, false).await?;
    if !is_pinned(&part) || InventoryMutant::SkipsBundleRecovery.is_planted() {
        return Ok(false);
    }
    let bundle = Bundle::of_part(trips, trip, id, part).await?;
    // The shard of a pinned lead part recovers all parts.
    if bundle.lead_trip != *trip && is_pinned(&bundle.lead) {
        return Ok(false);
    }
    match bundle.confirm(bundle.mark.late()).await {
        Err(why) if !is_refusal(&why) => Err(why),
        _ => Ok(true),
    }
}

type Results = Vec<(TripId, PartResult)>;

/// A bundle as its lead part was last seen.
struct Bundle<'a, T> {
    trips: &'a T,
    id: HoldId,
    lead_trip: TripId,
    lead: RunPartResponse,
    mark: BundleMark,
    /// All its trips, in the order of the request.
    order: Vec<TripId>,
    /// Why the lead part cannot be read. `lead` is then the only known part, which never decides.
    lost_lead: Option<Problem>,
    /// Whether another part is confirmed although the lead part has no commit. Only a restore from a
    /// backup leads to this, and the confirmed part proves the decision.
    is_lead_behind: bool,
}

impl<'a, T: Trips> Bundle<'a, T> {
    fn new(trips: &'a T, id: HoldId, trip: TripId, lead: RunPartResponse) -> Result<Self, Problem> {
        let mark = mark_of(&lead)?;
        let mut order =
            mark.trips.iter().map(|trip| trip_id(trip)).collect::<Result<Vec<_>, _>>()?;
        if order.is_empty() {
            order.push(trip.clone());
        }
        Ok(Self {
            trips,
            id,
            lead_trip: trip,
            lead,
            mark,
            order,
            lost_lead: None,
            is_lead_behind: false,
        })
    }

    async fn open(trips: &'a T, trip: &TripId, id: HoldId) -> Result<Self, Problem> {
        let part = trips.run(trip, id, None, false).await.map_err(|why| at(trip, why))?;
        Self::of_part(trips, trip, id, part).await
    }

    async fn of_part(
        trips: &'a T,
        trip: &TripId,
        id: HoldId,
        part: RunPartResponse,
    ) -> Result<Self, Problem> {
        let own = Self::new(trips, id, trip.clone(), part)?;
        let lead_trip = trip_id(&own.mark.lead_trip)?;
        if lead_trip == *trip {
            return Ok(own);
        }
        let why = match trips.run(&lead_trip, id, None, false).await {
            Ok(lead) if own.has_part(&lead) => {
                let bundle = Self::new(trips, id, lead_trip, lead)?;
                let is_lead_behind = own.is_committed() && !bundle.is_committed();
                return Ok(Self { is_lead_behind, ..bundle });
            }
            Ok(_) => Problem::new(Code::UnknownHold, "the bundle's lead part no longer exists"),
            Err(why) if is_refusal(&why) => why,
            Err(why) => return Err(at(&lead_trip, why)),
        };
        Ok(Self { lost_lead: Some(at(&lead_trip, why)), ..own })
    }

    /// False for another hold with the same id.
    fn has_part(&self, part: &RunPartResponse) -> bool {
        mark_of(part).is_ok_and(|mark| {
            mark.lead_trip == self.mark.lead_trip && mark.request_hash == self.mark.request_hash
        })
    }

    fn is_committed(&self) -> bool {
        self.is_lead_behind
            || self.mark.stage() == BundleStage::Committed
            || was_confirmed(&self.lead)
    }

    /// Asked before an abort, because a restore can leave the lead part behind the others.
    async fn has_confirmed_part(&self) -> bool {
        self.read_others().await.iter().any(|(_, part)| part.as_ref().is_ok_and(was_confirmed))
    }

    async fn read_others(&self) -> Results {
        let mut reads = Vec::new();
        for trip in self.order.iter().filter(|trip| **trip != self.lead_trip) {
            reads.push(self.run(trip.clone(), None, false));
        }
        let mut parts = join_all(reads).await;
        for (trip, part) in &mut parts {
            if part.as_ref().is_ok_and(|part| !self.has_part(part)) {
                let message = "the hold with this id is not a part of the bundle";
                *part = Err(at(trip, Problem::new(Code::UnknownHold, message)));
            }
        }
        parts
    }

    async fn confirm(&self, late: Option<LatePolicy>) -> Result<pb::Bundle, Problem> {
        let cause = match &self.lost_lead {
            _ if self.is_committed() => None,
            // The lead part outlives every pinned part of a committed bundle.
            Some(why) => Some(why.clone()),
            None => self.decide(late).await?,
        };
        if let Some(cause) = cause
            && !self.has_confirmed_part().await
            && let Some((lead, _)) = self.abort(Some(&cause), true).await?
        {
            let failure = stored_failure(&mark_of(&lead)?, true).unwrap_or(cause);
            return Err(Problem { replayed: self.mark.failed_to_confirm, ..failure });
        }
        let mut results = self.step_others(BundleAction::Confirm).await;
        // A pinned part cannot refuse. One that does was lost in a restore or has been deleted.
        first_error(&results, |why| !is_refusal(why)).map_or(Ok(()), |why| Err(unknown(why)))?;
        match self.step_lead(BundleAction::Confirm).await {
            Err(why) if !is_refusal(&why) => return Err(unknown(why)),
            lead => results.push((self.lead_trip.clone(), lead)),
        }
        results.extend(self.lost_lead.clone().map(|why| (self.lead_trip.clone(), Err(why))));
        // A trip that is gone may have been archived after its ride.
        if let Some(lost) = first_error(&results, |why| why.code() != Code::TripNotFound) {
            return Err(incomplete(lost));
        }
        self.describe(results).await.map_err(unknown)
    }

    /// Pins every part and commits. Returns the refusal that prevents it, if any.
    async fn decide(&self, late: Option<LatePolicy>) -> Result<Option<Problem>, Problem> {
        // A fenced trip never answers again.
        let prevents = |why: &Problem| is_refusal(why) || why.code() == Code::TripFenced;
        let mut failure = self.step_lead(BundleAction::Pin(late)).await.err();
        if failure.is_none() {
            let pins = self.step_others(BundleAction::Pin(late)).await;
            failure = first_error(&pins, prevents).or_else(|| first_error(&pins, |_| true));
            failure.take_if(|_| InventoryMutant::CommitsWithoutAllPins.is_planted());
        }
        if failure.is_none() {
            failure = self.step_lead(BundleAction::Commit).await.err();
        }
        match failure {
            Some(why) if !prevents(&why) => Err(unknown(why)),
            refusal => Ok(refusal),
        }
    }

    /// Aborts the lead part and then the others. `None` if the bundle is committed.
    ///
    /// Other parts that cannot be reached expire, or are recovered if they are pinned.
    async fn abort(
        &self,
        cause: Option<&Problem>,
        failed_to_confirm: bool,
    ) -> Result<Option<(RunPartResponse, Results)>, Problem> {
        let lead = match self.step_lead(abort_action(cause, failed_to_confirm)).await {
            Ok(lead) => lead,
            Err(why) if why.code() == Code::HoldConfirmed => return Ok(None),
            Err(why) => return Err(unknown(why)),
        };
        Ok(Some((lead, self.step_others(abort_action(None, false)).await)))
    }

    fn step(&self, action: BundleAction) -> Command {
        let lead_trip =
            TripId::new(&self.mark.lead_trip).unwrap_or_else(|_| self.lead_trip.clone());
        let body = Manage::Bundle(BundleStep::new(self.id, lead_trip, action)).into();
        Command { id: self.id.into(), body }
    }

    async fn step_lead(&self, action: BundleAction) -> PartResult {
        let result = self.trips.run(&self.lead_trip, self.id, Some(self.step(action)), false).await;
        result.map_err(|why| at(&self.lead_trip, why))
    }

    async fn step_others(&self, action: BundleAction) -> Results {
        let others = self.order.iter().filter(|trip| **trip != self.lead_trip);
        let commands = others.map(|trip| (trip.clone(), self.step(action.clone()))).collect();
        self.run_all(commands, false).await
    }

    async fn run_all(&self, commands: Vec<(TripId, Command)>, resent: bool) -> Results {
        let mut runs = Vec::with_capacity(commands.len());
        for (trip, command) in commands {
            runs.push(self.run(trip, Some(command), resent));
        }
        join_all(runs).await
    }

    async fn run(
        &self,
        trip: TripId,
        command: Option<Command>,
        resent: bool,
    ) -> (TripId, PartResult) {
        let result = self.trips.run(&trip, self.id, command, resent).await;
        let result = result.map_err(|why| at(&trip, why));
        (trip, result)
    }

    /// The reply to the hold, from the results of the other parts.
    async fn held(&self, mut results: Results) -> Result<pb::HoldBundleResponse, Problem> {
        results.push((self.lead_trip.clone(), Ok(self.lead.clone())));
        let superseded =
            results.iter().any(|(_, part)| part.as_ref().is_ok_and(|it| it.superseded));
        let bundle = self.describe(results).await.map_err(unknown)?;
        let stands = |part: &pb::GetHoldResponse| {
            matches!(part.state(), HoldState::Held | HoldState::Paying | HoldState::Confirmed)
        };
        Ok(pb::HoldBundleResponse {
            replayed: self.lead.replayed,
            superseded: superseded || !bundle.parts.iter().all(stands),
            bundle: Some(bundle),
        })
    }

    /// Reads the parts for which `known` has no result, and sums them up.
    async fn describe(&self, mut known: Results) -> Result<pb::Bundle, Problem> {
        known.retain(|(_, result)| result.is_ok());
        let mut reads = Vec::new();
        for trip in self.order.iter().filter(|trip| known.iter().all(|(own, _)| own != *trip)) {
            reads.push(self.run(trip.clone(), None, false));
        }
        known.extend(join_all(reads).await);
        first_error(&known, |why| !is_refusal(why)).map_or(Ok(()), Err)?;
        known.sort_by_key(|(trip, _)| self.order.iter().position(|own| own == trip));
        let bundle_id = bytes::Bytes::copy_from_slice(self.id.as_bytes());
        let parts = known.into_iter().map(|(trip, result)| {
            let hold = result.ok().and_then(|part| part.hold);
            let hold = hold.filter(|hold| hold.bundle_trip_id == self.mark.lead_trip);
            let (trip_id, hold_id) = (trip.to_string(), bundle_id.clone());
            pb::GetHoldResponse { trip_id, hold_id, ..hold.unwrap_or_default() }
        });
        let parts: Vec<_> = parts.collect();
        let state = overall_state(&parts, self.is_committed());
        let deadline = parts.iter().map(|part| part.expires_at_ms).min().unwrap_or(0);
        Ok(pb::Bundle {
            bundle_id,
            lead_trip_id: self.mark.lead_trip.clone(),
            state: state.into(),
            parts,
            expires_at_ms: if matches!(state, HoldState::Held | HoldState::Paying) {
                deadline
            } else {
                0
            },
        })
    }
}

fn abort_action(cause: Option<&Problem>, failed_to_confirm: bool) -> BundleAction {
    let encode = |cause: &Problem| match cause.encoded_len() <= MAX_BUNDLE_FAILURE_BYTES {
        true => cause.encode_to_vec(),
        false => Problem { code: cause.code, trip_id: cause.trip_id.clone(), ..Problem::default() }
            .encode_to_vec(),
    };
    BundleAction::Abort { failure: cause.map(encode).unwrap_or_default(), failed_to_confirm }
}

/// The refusal of the hold or of the confirm that aborted the bundle.
fn stored_failure(mark: &BundleMark, of_confirm: bool) -> Option<Problem> {
    let is_wanted = !mark.failure.is_empty() && mark.failed_to_confirm == of_confirm;
    Problem::decode(&mark.failure[..]).ok().filter(|_| is_wanted)
}

/// Whether the trip has decided, or the request is invalid. System errors have the highest codes.
fn is_refusal(problem: &Problem) -> bool {
    (1..Code::Overloaded as i32).contains(&problem.code)
}

fn first_error(results: &Results, is_wanted: impl Fn(&Problem) -> bool) -> Option<Problem> {
    let mut errors = results.iter().filter_map(|(_, result)| result.as_ref().err());
    errors.find(|why| is_wanted(why)).cloned()
}

/// A refusal takes precedence over an unknown outcome.
fn all_succeeded(results: Results) -> Result<Results, Problem> {
    first_error(&results, is_refusal).map_or(Ok(()), Err)?;
    first_error(&results, |_| true).map_or(Ok(results), |why| Err(unknown(why)))
}

fn at(trip: &TripId, problem: Problem) -> Problem {
    Problem { trip_id: trip.to_string(), ..problem }
}

fn incomplete(Problem { trip_id, .. }: Problem) -> Problem {
    let message = format!(
        "the bundle is confirmed only in part, because its places on trip {trip_id} are lost; \
         hold them again, or cancel the bundle"
    );
    Problem { trip_id, ..Problem::new(Code::HoldLost, message) }
}

/// Other errors promise that nothing was executed, which no longer holds after the first step.
fn unknown(cause: Problem) -> Problem {
    let message = format!("trip {}: {}; retry the same request", cause.trip_id, cause.sentence());
    let (trip_id, retry_after_ms) = (cause.trip_id, cause.retry_after_ms);
    Problem { trip_id, retry_after_ms, ..Problem::new(Code::UnknownOutcome, message) }
}
