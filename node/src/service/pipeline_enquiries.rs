//! Answers the enquiries of a pipeline, with one task for each group of calls.
//!
//! They have a window of their own, so that they cannot take the room of a stream's commands.
//!
//! The calls of a group share their messages to the shards, so they all finish at once. A large
//! request message therefore becomes several groups, which start one after the other. The client
//! then reads the first replies while the node counts the rest. Otherwise they would take turns.

use std::sync::Arc;
use std::time::Duration;

use actors::limits::OVERLOAD_RETRY_MS;
use proto::limits::PIPELINE_ENQUIRY_ITEMS;
use proto::pb::{Code, Problem, pipeline_reply::Reply};
use proto::pipeline::replies::ReplyWriter;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::Instant;

use super::enquiries::{Enquiries, Finished, Running};
use super::forward::{DEFAULT_TIMEOUT, Forwarder};
use super::pipeline_writer::{Encoded, messages};
use super::reply_sinks::tagged;
use crate::call_memory::Charge;
use crate::security::{Caller, scope};
use crate::wire::enquiry::{self, EnquiryCall};

/// A group takes no further call once it has this many items. Smaller groups need more messages to
/// the shards, and more writes to the socket.
const FULL_GROUP_ITEMS: usize = 480;

/// The enquiries of one stream.
pub(super) struct StreamEnquiries {
    node: Arc<Forwarder>,
    /// Only with `[auth]`.
    caller: Option<Arc<Caller>>,
    /// A permit for each item that may be in flight.
    window: Arc<Semaphore>,
}

/// The enquiries of one request message.
#[derive(Default)]
pub(super) struct Admitted(Vec<Group>);

struct Group {
    /// Each with its tag and its timeout.
    calls: Vec<(u32, Duration, EnquiryCall)>,
    /// A permit for each item. The calls keep it until the writer has taken their last reply.
    room: OwnedSemaphorePermit,
}

impl StreamEnquiries {
    pub(super) fn new(node: Forwarder, caller: Option<Arc<Caller>>) -> Self {
        let window = Arc::new(Semaphore::new(PIPELINE_ENQUIRY_ITEMS));
        Self { node: Arc::new(node), caller, window }
    }

    /// Adds a call, if its caller may make it and the window has room.
    pub(super) fn admit(
        &self,
        into: &mut Admitted,
        tag: u32,
        timeout_ms: u32,
        request: EnquiryCall,
    ) -> Result<(), Box<Problem>> {
        let room = self.check(&request).map_err(refusal)?;
        let timeout = match timeout_ms {
            0 => DEFAULT_TIMEOUT,
            ms => Duration::from_millis(ms.into()),
        };
        let call = (tag, timeout, request);
        match into.0.last_mut() {
            Some(group) if group.room.num_permits() < FULL_GROUP_ITEMS => {
                group.calls.push(call);
                group.room.merge(room);
            }
            _ => into.0.push(Group { calls: vec![call], room }),
        }
        Ok(())
    }

    fn check(&self, request: &EnquiryCall) -> Result<OwnedSemaphorePermit, Problem> {
        let items = request.items.len().max(1);
        if let Some(caller) = &self.caller {
            caller.grant()?.check_enquiry(items)?;
        }
        Arc::clone(&self.window).try_acquire_many_owned(items as u32).map_err(|_| {
            let message =
                format!("this stream has {PIPELINE_ENQUIRY_ITEMS} items of enquiries in flight");
            Problem { retry_after_ms: OVERLOAD_RETRY_MS, ..Problem::new(Code::Overloaded, message) }
        })
    }

    pub(super) fn start(
        &self,
        Admitted(groups): Admitted,
        writer: &mpsc::Sender<Encoded>,
        stream: &Charge,
    ) {
        if groups.is_empty() {
            return;
        }
        let arrived = Instant::now();
        let mut tasks = groups.into_iter().map(|group| {
            let node = Arc::clone(&self.node);
            let answered = answer(node, group, arrived, stream.another(), writer.clone());
            scope::run_as(self.caller.clone(), answered)
        });
        tokio::spawn(tasks.next().expect("there is a group"));
        let later = Vec::from_iter(tasks);
        if !later.is_empty() {
            tokio::spawn(start_in_turn(later));
        }
    }
}

/// Starts each task once the tasks before it cannot go on. So none waits for a shard that is slow.
async fn start_in_turn(tasks: Vec<impl Future<Output = ()> + Send + 'static>) {
    for task in tasks {
        tokio::task::yield_now().await;
        tokio::spawn(task);
    }
}

async fn answer(
    node: Arc<Forwarder>,
    group: Group,
    arrived: Instant,
    charge: Charge,
    writer: mpsc::Sender<Encoded>,
) {
    let Group { calls, room } = group;
    let mut enquiries = Enquiries::with_capacity(room.num_permits());
    for (tag, timeout, request) in calls {
        enquiries.add(&node, tag, request, arrived + timeout);
    }
    send_replies(enquiries.start(&node, Some(charge)), &writer).await;
    drop(room);
}

/// Keeps taking results while the writer is busy, so that they are charged as the shards send them.
async fn send_replies(mut running: Running<'_>, writer: &mpsc::Sender<Encoded>) {
    let mut replies = Vec::new();
    let mut is_running = true;
    while is_running || !replies.is_empty() {
        tokio::select! {
            biased;
            room = writer.reserve(), if !replies.is_empty() => match room {
                Ok(room) => room.send(Ok(messages(std::mem::take(&mut replies), put))),
                Err(_) => return,
            },
            finished = running.next(), if is_running => match finished {
                Some(finished) => replies.extend(finished),
                None => is_running = false,
            },
        }
    }
}

fn put(into: &mut ReplyWriter, (tag, result): Finished) {
    match result {
        Ok(results) => into.enquired(tag, &enquiry::encode(&results)),
        Err(problem) => into.push(&tagged(tag, Reply::Problem(refusal(problem)))),
    }
}

/// Marks an enquiry that was shed, so that the client does not throttle its holds for it.
fn refusal(mut problem: Problem) -> Box<Problem> {
    if problem.code() == Code::Overloaded {
        problem.field = "enquire".into();
    }
    problem.into()
}
