//! One AppendEntries session: pipelines requests to a follower and yields its responses.

use std::collections::VecDeque;

use bytes::Bytes;
use futures::{Stream, StreamExt as _};
use mutants::hook;
use openraft::raft::AppendError;
use tokio::time::Instant;

use super::{PeerClient, RpcError, SentRequest, broken};
use crate::transport::commit_piggyback::CommitPiggyback;
use crate::transport::link::Session;
use crate::transport::{SESSION_WINDOW_BYTES, SESSION_WINDOW_REQUESTS};
use crate::types::{AppendRequest, AppendResult};

/// The state of one AppendEntries session.
pub(super) struct AppendStream<'s, S> {
    client: &'s mut PeerClient,
    session: Session,
    input: S,
    piggyback: CommitPiggyback,
    /// `input` is not polled before this time; see [`super::ThriftyQuorum`].
    delayed_until: Option<Instant>,
    /// The requests in flight, oldest first.
    waiting: VecDeque<SentRequest>,
    waiting_bytes: usize,
    /// No more requests follow.
    drained: bool,
    failed: bool,
}

impl<'s, S: Stream<Item = AppendRequest> + Unpin> AppendStream<'s, S> {
    pub(super) fn new(client: &'s mut PeerClient, session: Session, input: S) -> Self {
        Self {
            piggyback: CommitPiggyback::new(client.ack_reuse_window),
            client,
            session,
            input,
            delayed_until: None,
            waiting: VecDeque::new(),
            waiting_bytes: 0,
            drained: false,
            failed: false,
        }
    }

    /// Sends requests until a response arrives. A piggybacked request gets no response of its own;
    /// openraft treats responses as cumulative.
    pub(super) async fn next(&mut self) -> Option<Result<AppendResult, RpcError>> {
        loop {
            if self.failed {
                return None;
            }
            if self.drained
                && let Some(last) = self.piggyback.take()
                && let Err(result) = self.send(last).await
            {
                return Some(result);
            }
            if self.drained && self.waiting.is_empty() {
                return None;
            }
            let held_until = self.piggyback.until();
            let delayed = self.delayed_until.is_some();
            let has_room = self.waiting.len() < SESSION_WINDOW_REQUESTS
                && self.waiting_bytes < SESSION_WINDOW_BYTES;
            tokio::select! {
                biased;
                answer = self.session.answer() => {
                    let sent = self.waiting.pop_front();
                    self.waiting_bytes -= sent.map_or(0, |sent| sent.bytes);
                    let result = self.client.handle_response(answer, sent);
                    self.failed = !matches!(result, Ok(Ok(_)));
                    if let Some(sent) = &mut self.client.last_heartbeat {
                        sent.is_matched = matches!(&result, Ok(Ok(has)) if *has == sent.prev);
                    }
                    return Some(result);
                }
                () = self.client.delay_timer.until(self.delayed_until), if delayed => {
                    self.delayed_until = None;
                }
                next = self.input.next(), if has_room && !self.drained && !delayed => match next {
                    None => self.drained = true,
                    Some(request) => {
                        let PeerClient { quorum, target, latency, .. } = &*self.client;
                        self.delayed_until = quorum.delay_after(&request, *target, *latency);
                        if let Err(result) = self.probe_match(&request).await {
                            self.failed = true;
                            return Some(result);
                        }
                        if self.waiting.is_empty()
                            && let Some(has) = self.client.probe.answer(&request)
                        {
                            return Some(Ok(Ok(Some(has))));
                        }
                        let batch_delay = self.client.quorum.batch_delay();
                        if let Some(request) = self.piggyback.pass(request, batch_delay)
                            && let Err(result) = self.send(request).await
                        {
                            return Some(result);
                        }
                    }
                },
                () = self.client.timer.until(held_until) => {
                    if let Some(request) = self.piggyback.take()
                        && let Err(result) = self.send(request).await
                    {
                        return Some(result);
                    }
                }
            }
        }
    }

    async fn send(&mut self, request: AppendRequest) -> Result<(), Result<AppendResult, RpcError>> {
        hook!(let early_ack = crate::transport::planted::take_sent_for_stored(&request));
        let term = request.vote.leader_id.term;
        let frame = self.client.frame(request);
        let bytes = frame.entries.iter().map(Bytes::len).sum();
        self.waiting.push_back(SentRequest { term, sent_at: Instant::now(), bytes });
        self.waiting_bytes += bytes;
        if self.session.send(frame).await {
            hook!(return early_ack.map(Err));
            return Ok(());
        }
        self.failed = true;
        Err(Err(broken()))
    }

    /// Probes the follower's match index once per term. `Err` holds the result to return to
    /// openraft.
    async fn probe_match(
        &mut self,
        request: &AppendRequest,
    ) -> Result<(), Result<AppendResult, RpcError>> {
        if !self.waiting.is_empty() {
            return Ok(());
        }
        let PeerClient { probe, log, .. } = &mut *self.client;
        let Some(last) = probe.next_probe(request, log) else { return Ok(()) };
        let next_probe = AppendRequest {
            vote: request.vote,
            prev_log_id: Some(last),
            entries: Vec::new(),
            leader_commit: None,
        };
        let sent =
            SentRequest { term: request.vote.leader_id.term, sent_at: Instant::now(), bytes: 0 };
        if !self.session.send(self.client.frame(next_probe)).await {
            return Err(Err(broken()));
        }
        let answer = self.session.answer().await;
        match self.client.handle_response(answer, Some(sent)) {
            Ok(Ok(_)) => self.client.probe.has(last, Instant::now()),
            // Fall back to openraft's search. A conflict ends the session, so open a new one.
            Ok(Err(AppendError::Conflict { .. })) => {
                self.session = self.client.link.open().ok_or_else(|| Err(broken()))?;
            }
            told => return Err(told),
        }
        Ok(())
    }
}
