//! `Pipeline`: multiplexes tagged commands over one stream. Replies may be out of order.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use actors::clock::Clock;
use actors::limits::OVERLOAD_RETRY_MS;
use actors::request::{Answer, AnswerSink, Failure, NEVER, Waiter};
use actors::shard::CommandBatch;
use actors::telemetry::spans::is_followed;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use prost::Message as _;
use proto::codec::shape::Shaped as _;
use proto::codec::unreadable;
use proto::ids::ShardId;
use proto::limits::PIPELINE_WINDOW;
use proto::pb::{self, Code, Problem, pipeline_reply::Reply};
use proto::pipeline::{Commands, Envelope, Replies};
use tokio::sync::mpsc;
use tonic::{Request, Status, Streaming};
use tracing::debug;

use super::backend::Backend;
use super::call_limits::{deadline_exceeded, decoding_problem};
use super::forward::Forwarder;
use super::pipeline_enquiries::{self, StreamEnquiries};
use super::pipeline_reads::{self, Read};
use super::pipeline_writer::{Encoded, Writer, encode};
use super::reply_sinks::{Attempt, Queue, StreamSink, tagged};
use super::spans;
use super::trip_reservations::Opening;
use crate::call_memory::{Charge, PipelineMessages, request_bytes};
use crate::faults::{Faults, Injection, Late, overloaded};
use crate::net::closed;
use crate::net::task_group::Spawner;
use crate::security::{Caller, Reach, scope};
use crate::shards::ShardTable;
use crate::telemetry::traces;
use crate::telemetry::traffic::{Timed, Traffic};
use crate::wire::enquiry::EnquiryCall;
use crate::wire::{Incoming, RoutedRef, Unrouted};

/// Capacity of the queue of rejected batches. Rejections bypass the window, so this bound applies
/// backpressure to a client that does not read them.
const REFUSALS_QUEUED: usize = 1;

/// Shorter commands are not measured. The window and the shards' queues bound their number.
const MIN_CHARGED_COMMAND_BYTES: usize = 512;

/// The request stream, which ends at shutdown.
type Inbound = BoxStream<'static, Result<Commands, Status>>;

/// The response stream.
type Outbound = BoxStream<'static, Result<Replies, Status>>;

/// Starts to read the commands and returns the response stream.
pub(super) fn serve(node: &Backend, request: Request<Streaming<Commands>>) -> Outbound {
    let shards = node.shards.clone();
    let queue = Arc::new(Queue::default());
    let in_flight = Arc::new(Window::default());
    let (refusals, refused) = mpsc::channel(REFUSALS_QUEUED);
    let reader = Reader {
        sinks: shards.ids().map(|shard| queue.sink(shard, Attempt::Unmarked)).collect(),
        queue: Arc::clone(&queue),
        shards,
        in_flight: Arc::clone(&in_flight),
        refusals,
        traffic: Arc::clone(&node.traffic),
        clock: Arc::clone(&node.clock),
        faults: Arc::clone(&node.faults),
        charge: Charge::current().unwrap_or_else(|| node.call_memory.charge()),
        while_closed: crate::history::closed::is_exempt(),
        enquiries: Some(StreamEnquiries::new(Forwarder::new(node.clone()), scope::caller())),
        guard: scope::caller()
            .map(|caller| Guard { caller, forwarder: Forwarder::new(node.clone()) }),
    };
    let connection = request.extensions().get::<Spawner>().cloned();
    let messages = request.extensions().get::<PipelineMessages>().and_then(PipelineMessages::take);
    let messages = messages.expect("the layer of the calls' memory adds them to every pipeline");
    // A client that cancels its stream has only ended it.
    let is_cancel = |status: &Status| status.code() == tonic::Code::Cancelled;
    let messages =
        messages.take_while(move |it| std::future::ready(!it.as_ref().is_err_and(is_cancel)));
    let requests = messages.take_until(closed(node.closing.clone())).boxed();
    connection.expect("the client port adds it to every pipeline").spawn(reader.run(requests));
    let writer = Writer::new(node, queue, in_flight, refused);
    futures::stream::unfold(writer, |mut writer| async move {
        writer.next().await.map(|message| (message, writer))
    })
    .boxed()
}

/// Counts a stream's in-flight commands, up to [`PIPELINE_WINDOW`]. Only the reader increments it,
/// so capacity cannot shrink between its check and its increment.
#[derive(Default)]
pub(super) struct Window(AtomicUsize);

impl Window {
    /// Remaining capacity.
    fn room(&self) -> usize {
        PIPELINE_WINDOW - self.0.load(Ordering::Relaxed)
    }

    fn enter(&self, commands: usize) {
        self.0.fetch_add(commands, Ordering::Relaxed);
    }

    pub(super) fn leave(&self, commands: usize) {
        self.0.fetch_sub(commands, Ordering::AcqRel);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.load(Ordering::Acquire) == 0
    }
}

struct Reader {
    shards: ShardTable,
    /// By shard, for first attempts.
    sinks: Vec<Arc<StreamSink>>,
    queue: Arc<Queue>,
    in_flight: Arc<Window>,
    refusals: mpsc::Sender<Encoded>,
    traffic: Arc<Traffic>,
    clock: Arc<dyn Clock>,
    faults: Arc<Faults>,
    /// It stays empty. Each large command, each read and each message's enquiries get another.
    charge: Charge,
    /// Whether its commands run although the cluster is closed.
    while_closed: bool,
    /// `None` for a reader without a node, which answers no enquiry.
    enquiries: Option<StreamEnquiries>,
    /// Only with `[auth]`.
    guard: Option<Guard>,
}

/// The caller of a stream, and the means to count its trips.
struct Guard {
    caller: Arc<Caller>,
    forwarder: Forwarder,
}

/// Replies to rejected commands, or the error that ends the stream.
type Refused = Result<Vec<pb::PipelineReply>, Status>;

/// What is decoded of a command that has no room in memory.
#[derive(prost::Message)]
struct Tagged {
    #[prost(uint32, tag = "1")]
    tag: u32,
}

/// Admission state for one request message.
struct Admission {
    /// Whether hold tracing is enabled.
    traced: bool,
    /// Arrival time on the monotonic clock.
    now_ms: u64,
    /// Arrival time, taken by the first admitted command as the message's latency sample.
    sample: Option<Instant>,
    /// Expected commands per shard, for preallocation.
    size_hint: usize,
    /// Number of admitted commands and reads, added to the window in one step.
    count: usize,
    /// Admitted commands.
    by_shard: BTreeMap<ShardId, CommandBatch>,
    reads: Vec<Read>,
    enquiries: pipeline_enquiries::Admitted,
    /// The reservation of the next command, which opens a trip of a tenant.
    opening: Option<Opening>,
    /// The charge of the next command, if it is long enough to be measured.
    charge: Option<Charge>,
    /// Replies to rejected commands.
    refused: Vec<pb::PipelineReply>,
}

impl Admission {
    fn refuse(&mut self, tag: u32, problem: Box<Problem>) {
        self.refused.push(tagged(tag, Reply::Problem(problem)));
    }
}

impl Reader {
    async fn run(self, mut requests: Inbound) {
        while let Some(request) = requests.next().await {
            let typed = |status| decoding_problem(&status).map_or(status, Problem::into_status);
            let refused = match (request.map_err(typed), &self.guard) {
                (Ok(commands), None) => self.admit(commands, |one, into| self.take(one, into)),
                (Ok(commands), Some(guard)) => self.admit_checked(commands, guard).await,
                (Err(status), _) => Err(status),
            };
            if let Err(status) = &refused {
                debug!(%status, "pipeline stream failed");
            }
            let last = refused.is_err();
            let nothing = refused.as_ref().is_ok_and(Vec::is_empty);
            if !nothing && self.refusals.send(refused.map(encode)).await.is_err() || last {
                return;
            }
        }
    }

    /// Dispatches commands to their shards and returns the rejections. If any part of the message
    /// fails to decode, none of its commands run.
    fn admit(
        &self,
        commands: Commands,
        mut take: impl FnMut(Incoming<'_>, &mut Admission),
    ) -> Refused {
        let mut admission = self.admission(commands.usual_count());
        let read = commands.pieces().try_for_each(|command| {
            let command = command?;
            admission.charge = None;
            if command.len() >= MIN_CHARGED_COMMAND_BYTES {
                let charge = self.charge.another();
                if let Err(full) = charge.add(request_bytes(pb::PipelineCommand::SHAPE, command)) {
                    return Tagged::decode(command).map(|it| admission.refuse(it.tag, full.into()));
                }
                admission.charge = Some(charge);
            }
            Incoming::read(command, |command| take(command, &mut admission))
        });
        read.map_err(|error| unreadable(&error).into_status())?;
        Ok(self.dispatch(admission))
    }

    /// Like [`Self::admit`], for the commands that the caller may run.
    async fn admit_checked(&self, commands: Commands, guard: &Guard) -> Refused {
        let Guard { caller, forwarder } = guard;
        let grant = caller.grant().map_err(Problem::into_status)?;
        let arrived = Instant::now();
        let now_ms = self.clock.monotonic_ms();
        let mut opens = Vec::new();
        let mut refused = self.admit(commands, |command, admission| {
            let envelope = command.envelope;
            if let Ok(routed) = command.routed {
                if let Err(problem) = grant.check_command(routed, envelope.resent) {
                    return admission.refuse(envelope.tag, problem.into());
                }
                if let Some(tenant) = grant.trip_limit(routed) {
                    let open = (envelope, command.traceparent, routed.to_routed());
                    return opens.push((tenant, open, admission.charge.take()));
                }
            } else if let Err(Unrouted::Read(read)) = &command.routed
                && let Err(problem) = grant.check_read(&read.trip_id)
            {
                return admission.refuse(envelope.tag, pipeline_reads::refusal(problem));
            }
            self.take(command, admission);
        })?;
        for (tenant, (envelope, traceparent, routed), charge) in opens {
            let check = forwarder.check_trip_limit(&tenant, &routed.trip, envelope.resent);
            // Its timeout runs from its arrival, also while the opens before it are checked.
            let left = match envelope.timeout_ms {
                0 => Duration::MAX,
                ms => Duration::from_millis(ms.into()).saturating_sub(arrived.elapsed()),
            };
            let checked = tokio::time::timeout(left, check).await;
            let checked = checked.unwrap_or_else(|_| Err(deadline_exceeded()));
            let mut admission = Admission { now_ms, charge, ..self.admission(1) };
            let command = Incoming { envelope, traceparent, routed: Ok(&routed.borrowed()) };
            match checked {
                Ok(opening) => {
                    admission.opening = opening;
                    self.take(command, &mut admission);
                }
                Err(problem) => admission.refuse(envelope.tag, problem.into()),
            }
            refused.extend(self.dispatch(admission));
        }
        Ok(refused)
    }

    fn admission(&self, commands: usize) -> Admission {
        Admission {
            traced: is_followed(),
            now_ms: self.clock.monotonic_ms(),
            sample: Some(Instant::now()),
            // The window bounds the preallocation.
            size_hint: commands.min(PIPELINE_WINDOW) / self.sinks.len().max(1),
            count: 0,
            by_shard: BTreeMap::new(),
            reads: Vec::new(),
            enquiries: Default::default(),
            opening: None,
            charge: None,
            refused: Vec::new(),
        }
    }

    fn dispatch(&self, admission: Admission) -> Vec<pb::PipelineReply> {
        self.in_flight.enter(admission.count);
        for (shard, mut batch) in admission.by_shard {
            batch.while_closed = self.while_closed;
            self.shards.admit(shard, batch);
        }
        if !admission.reads.is_empty() {
            self.start_reads(admission.reads);
        }
        if let Some(enquiries) = &self.enquiries {
            enquiries.start(admission.enquiries, &self.refusals, &self.charge);
        }
        admission.refused
    }

    /// A read keeps its window slot until the writer has room for its reply.
    fn start_reads(&self, reads: Vec<Read>) {
        let shards = self.shards.clone();
        let writer = self.refusals.clone();
        let in_flight = Arc::clone(&self.in_flight);
        let reach = self.guard.as_ref().map_or(Reach::All, |guard| guard.caller.reach());
        let now = shards.now(&*self.clock);
        let stream = self.charge.clone();
        tokio::spawn(async move {
            let replies = pipeline_reads::replies(&shards, &reach, reads, now, &stream);
            let mut replies = std::pin::pin!(replies.take_until(writer.closed()));
            while let Some(replies) = replies.next().await
                && let Ok(room) = writer.reserve().await
            {
                in_flight.leave(replies.len());
                room.send(Ok(encode(replies.into_iter().map(|(reply, _charge)| reply).collect())));
            }
        });
    }

    /// Adds a command to its shard's batch, or rejects it.
    fn take(&self, command: Incoming<'_>, admission: &mut Admission) {
        let Incoming { envelope, traceparent, routed } = command;
        let Envelope { tag, timeout_ms, resent } = envelope;
        let routed = match routed {
            Ok(routed) => routed,
            Err(Unrouted::Invalid(problem)) => return admission.refuse(tag, problem),
            Err(Unrouted::Enquiry(request)) => {
                return self.take_enquiry(envelope, request, admission);
            }
            Err(Unrouted::Read(_)) if admission.count >= self.in_flight.room() => {
                return admission.refuse(tag, self.window_full());
            }
            Err(Unrouted::Read(request)) => {
                admission.count += 1;
                return admission.reads.push(Read { tag, timeout_ms, request });
            }
        };
        let (shard, mut waiter) = match self.try_admit(envelope, routed, admission) {
            Ok(try_admit) => try_admit,
            Err(problem) => return admission.refuse(tag, problem),
        };
        if let Some(traceparent) = traceparent {
            waiter.sink = traces::pipelined(waiter.sink, routed, shard, &traceparent);
        }
        if let Some(opening) = admission.opening.take() {
            waiter.sink = opening.until_answered(waiter.sink);
        }
        let wanted_until_ms =
            if timeout_ms > 0 { admission.now_ms.saturating_add(timeout_ms.into()) } else { NEVER };
        let new = || CommandBatch::with_capacity(admission.size_hint);
        let batch = admission.by_shard.entry(shard).or_insert_with(new);
        batch.push(routed.trip.clone(), &routed.command, waiter, resent, wanted_until_ms);
    }

    #[inline(never)]
    fn take_enquiry(
        &self,
        Envelope { tag, timeout_ms, .. }: Envelope,
        request: Result<EnquiryCall, Box<Problem>>,
        admission: &mut Admission,
    ) {
        let Some(enquiries) = &self.enquiries else { return };
        let admit = |request| enquiries.admit(&mut admission.enquiries, tag, timeout_ms, request);
        if let Err(problem) = request.and_then(admit) {
            admission.refuse(tag, problem);
        }
    }

    #[cold]
    fn window_full(&self) -> Box<Problem> {
        self.traffic.window_refused();
        let message = format!("all {PIPELINE_WINDOW} in-flight slots of this stream are in use");
        let problem = Problem::new(Code::Overloaded, message);
        Box::new(Problem { retry_after_ms: OVERLOAD_RETRY_MS, ..problem })
    }

    /// Checks faults and the window, then returns the command's shard and reply destination.
    fn try_admit(
        &self,
        Envelope { tag, resent, .. }: Envelope,
        routed: &RoutedRef<'_>,
        admission: &mut Admission,
    ) -> Result<(ShardId, Waiter), Box<Problem>> {
        let hold = if admission.traced { spans::arrived(routed) } else { None };
        let injection = self.faults.evaluate(routed);
        if injection == Some(Injection::Overloaded) {
            return Err(overloaded().into());
        }
        if admission.count >= self.in_flight.room() {
            if let Some(hold) = hold {
                spans::replied(hold, Failure::Overloaded.code());
            }
            return Err(self.window_full());
        }
        admission.count += 1;
        let shard = self.shards.shard_of(&routed.trip);
        if let Some(hold) = hold {
            spans::routed(hold, routed, shard);
            self.queue.traced.add(tag, hold);
        }
        let sink = if resent {
            self.queue.sink(shard, Attempt::Marked)
        } else {
            Arc::clone(&self.sinks[shard.get() as usize])
        };
        let sink: Arc<dyn AnswerSink> = match admission.sample.take() {
            Some(since) => Arc::new(Timed { sink, since, traffic: Arc::clone(&self.traffic) }),
            None => sink,
        };
        let sink = match injection {
            None | Some(Injection::Overloaded) => sink,
            Some(Injection::Late(by)) => Arc::new(Late { sink, by }),
            Some(Injection::Lost) => Arc::new(Lost {
                in_flight: Arc::clone(&self.in_flight),
                queue: Arc::clone(&self.queue),
            }),
        };
        let sink = match admission.charge.take() {
            Some(charge) => charge.until_answered(sink),
            None => sink,
        };
        Ok((shard, Waiter { sink, tag }))
    }
}

/// A sink that drops replies for an injected fault and frees their window slots.
struct Lost {
    in_flight: Arc<Window>,
    queue: Arc<Queue>,
}

impl AnswerSink for Lost {
    fn answer(&self, _tag: u32, _answer: Answer) {
        self.in_flight.leave(1);
        self.queue.lost();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::SystemClock;
    use futures::FutureExt as _;

    #[test]
    fn unread_rejections_apply_backpressure() {
        let read = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&read);
        // An endless stream of invalid commands, which are rejected without a shard.
        let requests = futures::stream::repeat_with(move || {
            count.fetch_add(1, Ordering::Relaxed);
            Ok(vec![pb::PipelineCommand::default(); 100].into_iter().collect())
        });
        let (refusals, mut refused) = mpsc::channel(REFUSALS_QUEUED);
        let reader = Reader {
            shards: ShardTable::new(1, 0, Default::default()),
            sinks: Vec::new(),
            queue: Arc::default(),
            in_flight: Arc::default(),
            refusals,
            traffic: Arc::default(),
            clock: Arc::new(SystemClock::start()),
            faults: Arc::default(),
            charge: crate::call_memory::CallMemory::new(1, 1 << 20).charge(),
            while_closed: false,
            enquiries: None,
            guard: None,
        };
        let mut reading = std::pin::pin!(reader.run(requests.boxed()));
        assert!(reading.as_mut().now_or_never().is_none());
        assert_eq!(read.load(Ordering::Relaxed), REFUSALS_QUEUED + 1);
        // Consuming one batch of rejections admits one more message.
        assert_eq!(refused.try_recv().unwrap().unwrap()[0].pieces().count(), 100);
        assert!(reading.as_mut().now_or_never().is_none());
        assert_eq!(read.load(Ordering::Relaxed), REFUSALS_QUEUED + 2);
    }
}
