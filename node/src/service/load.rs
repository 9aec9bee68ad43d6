//! Runs `LoadBookings` on the trip's leader: one command for each booking, all in one batch.

use actors::ids::ShardId;
use actors::request::{Answer, NEVER, Waiter};
use actors::seat_map::{Refusal, Reply};
use actors::shard::CommandBatch;
use proto::limits::MAX_LOADED_BOOKINGS;
use proto::pb::{self, Code, Problem, pipeline_reply};

use super::backend::Backend;
use super::inventory::reply_mismatch;
use super::reply_sinks::{Answered, UnarySink, encode};
use crate::call_memory::Charge;
use crate::security::scope;
use crate::wire::{self, Origin, Routed, load, malformed};

impl Backend {
    pub(super) async fn load_bookings(
        &self,
        request: pb::LoadBookingsRequest,
    ) -> Result<pb::LoadBookingsResponse, Problem> {
        let trip = wire::trip_id(&request.trip_id).map_err(malformed)?;
        let count = request.bookings.len();
        if !(1..=MAX_LOADED_BOOKINGS).contains(&count) {
            let why = format!("must have 1 to {MAX_LOADED_BOOKINGS} bookings, not {count}");
            return Err(malformed(Problem::invalid("bookings", why)));
        }
        let mut batch = CommandBatch::with_capacity(count);
        let mut answers = Vec::with_capacity(count);
        // A tenant's rate counts the call, so that a full request is not above its burst.
        let mut unchecked_caller = scope::caller();
        for booking in request.bookings {
            let command = match load::command(booking, request.if_names) {
                Ok(command) => command,
                Err(invalid) => {
                    answers.push(Err(invalid));
                    continue;
                }
            };
            let routed = Routed { trip: trip.clone(), command };
            let routed = routed.borrowed();
            if let Some(caller) = unchecked_caller.take() {
                caller.grant()?.check_command(&routed, false)?;
            }
            let (sink, answer) = UnarySink::new();
            let mut waiter = Waiter { sink, tag: 0 };
            if let Some(charge) = Charge::current() {
                waiter.sink = charge.until_answered(waiter.sink);
            }
            batch.push(routed.trip, &routed.command, waiter, false, NEVER);
            answers.push(Ok(answer));
        }
        let shard = self.shards.shard_of(&trip);
        if answers.iter().any(Result::is_ok) {
            self.shards.admit(shard, batch);
        }

        let mut response = pb::LoadBookingsResponse::default();
        let mut failure = None;
        let mut may_have_loaded = false;
        for answer in answers {
            let answered = match answer {
                Ok(answer) => answer.await.map_err(|_| unknown_outcome("the node has stopped"))?,
                Err(invalid) => {
                    response.results.push(refused(invalid));
                    continue;
                }
            };
            match answered.0 {
                Answer::Failed(cause) => {
                    let problem = self.shards.failure_problem(shard, cause);
                    may_have_loaded |= problem.code() == Code::UnknownOutcome;
                    failure = Some(problem);
                }
                Answer::Decided { ref outcome, position, .. } => {
                    may_have_loaded |= outcome.is_ok();
                    response.position = Some(Origin { shard, position }.wire());
                    response.results.push(self.load_result(shard, answered));
                }
            }
        }
        match failure {
            None => Ok(response),
            // Any other error would promise that nothing was executed.
            Some(cause) if may_have_loaded => Err(unknown_outcome(&cause.message)),
            Some(cause) => Err(cause),
        }
    }

    fn load_result(&self, shard: ShardId, answered: Answered) -> pb::LoadResult {
        if let Answer::Decided { outcome, .. } = &answered.0 {
            match outcome {
                Ok(Reply::Managed(receipt)) => {
                    return pb::LoadResult { fence: receipt.fence, ..Default::default() };
                }
                Err(Refusal::HoldConfirmed { fence }) => {
                    return pb::LoadResult { fence: fence.get(), existed: true, problem: None };
                }
                _ => {}
            }
        }
        match encode(&self.shards, shard, answered, true) {
            pipeline_reply::Reply::Problem(problem) => refused(explained(*problem)),
            _ => refused(reply_mismatch()),
        }
    }
}

/// The usual wording of this code speaks of a retry.
fn explained(mut problem: Problem) -> Problem {
    if problem.code() == Code::IdReused {
        problem.message = "the trip has this id with other places, other legs or another buyer, \
                           or for another command"
            .to_owned();
    }
    problem
}

fn refused(problem: Problem) -> pb::LoadResult {
    pb::LoadResult { problem: Some(problem), ..Default::default() }
}

fn unknown_outcome(cause: &str) -> Problem {
    let message = format!("{cause}; some bookings may have been loaded, so send them again");
    Problem::new(Code::UnknownOutcome, message)
}
