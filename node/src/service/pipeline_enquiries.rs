//! Answers the enquiries of a pipeline, with one task for each request message.
//!
//! They have a window of their own, so that they cannot take the room of a stream's commands.

use std::sync::Arc;
use std::time::Duration;

use actors::limits::OVERLOAD_RETRY_MS;
use proto::limits::PIPELINE_ENQUIRY_ITEMS;
use proto::pb::{self, Code, Problem, pipeline_reply::Reply};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::Instant;
use tonic::Status;

use super::enquiries::{Enquiries, Finished, Running};
use super::forward::{DEFAULT_TIMEOUT, Forwarder};
use super::reply_sinks::tagged;
use crate::call_memory::Charge;
use crate::security::{Caller, scope};
use crate::wire::enquiry;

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
pub(super) struct Admitted {
    /// Each with its tag and its timeout.
    calls: Vec<(u32, Duration, pb::EnquireRequest)>,
    room: Option<OwnedSemaphorePermit>,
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
        request: pb::EnquireRequest,
    ) -> Result<(), Box<Problem>> {
        let room = self.check(&request).map_err(refusal)?;
        match &mut into.room {
            Some(earlier) => earlier.merge(room),
            None => into.room = Some(room),
        }
        let timeout = match timeout_ms {
            0 => DEFAULT_TIMEOUT,
            ms => Duration::from_millis(ms.into()),
        };
        into.calls.push((tag, timeout, request));
        Ok(())
    }

    fn check(&self, request: &pb::EnquireRequest) -> Result<OwnedSemaphorePermit, Problem> {
        enquiry::check_size(request)?;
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

    /// The calls keep their room until the writer has taken the last of their replies.
    pub(super) fn start(
        &self,
        Admitted { calls, room }: Admitted,
        writer: &mpsc::Sender<Result<Vec<pb::PipelineReply>, Status>>,
        stream: &Charge,
    ) {
        if calls.is_empty() {
            return;
        }
        let node = Arc::clone(&self.node);
        let writer = writer.clone();
        let arrived = Instant::now();
        let charge = stream.another();
        tokio::spawn(scope::run_as(self.caller.clone(), async move {
            let _room = room;
            let mut enquiries = Enquiries::default();
            for (tag, timeout, request) in calls {
                enquiries.add(&node, tag, request, arrived + timeout);
            }
            send_replies(enquiries.start(&node, Some(charge)), &writer).await;
        }));
    }
}

/// Keeps taking results while the writer is busy, so that they are charged as the shards send them.
async fn send_replies(
    mut running: Running<'_>,
    writer: &mpsc::Sender<Result<Vec<pb::PipelineReply>, Status>>,
) {
    let mut replies = Vec::new();
    let mut is_running = true;
    while is_running || !replies.is_empty() {
        tokio::select! {
            biased;
            room = writer.reserve(), if !replies.is_empty() => match room {
                Ok(room) => room.send(Ok(std::mem::take(&mut replies))),
                Err(_) => return,
            },
            finished = running.next(), if is_running => match finished {
                Some(finished) => replies.extend(finished.into_iter().map(reply)),
                None => is_running = false,
            },
        }
    }
}

fn reply((tag, result): Finished) -> pb::PipelineReply {
    match result {
        Ok(response) => tagged(tag, Reply::Enquired(response)),
        Err(problem) => tagged(tag, Reply::Problem(refusal(problem))),
    }
}

/// Marks an enquiry that was shed, so that the client does not throttle its holds for it.
fn refusal(mut problem: Problem) -> Box<Problem> {
    if problem.code() == Code::Overloaded {
        problem.field = "enquire".into();
    }
    problem.into()
}
