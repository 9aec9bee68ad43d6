//! The sending side of peer RPCs: implements openraft's network traits.

mod append_stream;

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt as _};
use mutants::hook;
use openraft::errors::{
    NetworkError, RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable,
};
use openraft::network::{Backoff, RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendError, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse, VoteRequest,
    VoteResponse,
};
use openraft::type_config::alias::SnapshotOf;
use openraft::{BasicNode, RPCTypes};
use proto::pb;
use proto::pb::replicate_response::Result as Answer;
use tokio::sync::SetOnce;
use tokio::time::Instant;
use tracing::warn;

use self::append_stream::AppendStream;
use super::lazy_timer::LazyTimer;
use super::link::Link;
pub use super::links::Links;
use super::match_probe::MatchProbe;
use super::snapshot_sender::{OnDamage, send_snapshot};
use super::thrifty_replication::ThriftyQuorum;
use super::throttle::Throttle;
use super::version::DAMAGE_MARKS_VERSION;
use super::{LinkError, Transport};
use crate::lease::granted::GrantedLease;
use crate::lease::grants::LeaseGrants;
use crate::log::codec;
use crate::log::store::LogStore;
use crate::machine::OpenSnapshot;
use crate::snapshot::SnapshotView;
use crate::transport::fence::EpochFence;
use crate::types::{AppendRequest, AppendResult, LogId, TypeConfig, Vote};
use crate::wal::GroupId;

/// How long a request waits for a peer that is not connected.
pub(super) const CONNECT_WAIT: Duration = Duration::from_millis(50);

/// Backoff after a peer rejects a request, for example while its shards are starting.
const RETRY_BACKOFF: Duration = Duration::from_millis(20);

/// Timeout of a vote RPC, which includes the voter's fsync and any queued before it.
pub(super) const VOTE_TIMEOUT: Duration = Duration::from_secs(3);

/// The smoothed latency moves by one part in this many towards each sample, as in TCP (RFC 6298).
const LATENCY_SMOOTHING: u32 = 8;

pub(super) type RpcError = RPCError<TypeConfig>;

/// Creates the peer clients of one group.
#[derive(Clone)]
pub struct GroupNetwork {
    /// The node's links.
    pub links: Arc<Links>,
    /// The group.
    pub group: GroupId,
    /// The group's local log.
    pub(crate) log: LogStore,
    /// See [`crate::RaftConfig::ack_reuse_window`].
    pub(crate) ack_reuse_window: Duration,
    /// The followers that receive entries without delay.
    pub(crate) quorum: Arc<ThriftyQuorum>,
    pub(crate) grants: Arc<LeaseGrants>,
    pub(crate) granted_lease: Arc<GrantedLease>,
    /// The heartbeat interval.
    pub(crate) heartbeat: Duration,
    pub(crate) fence: Arc<EpochFence>,
    /// Set once openraft's core has exited. Its tasks would wait for all outstanding responses,
    /// and keep the log and the links open meanwhile.
    pub(crate) stopped: Arc<SetOnce<()>>,
}

impl RaftNetworkFactory<TypeConfig> for GroupNetwork {
    type Network = PeerClient;

    async fn new_client(&mut self, target: u64, node: &BasicNode) -> PeerClient {
        PeerClient {
            link: self.links.link(target, &node.addr),
            transport: Arc::clone(&self.links.transport),
            throttle: Arc::clone(&self.links.snapshot_throttle),
            fence: Arc::clone(&self.fence),
            stopped: Arc::clone(&self.stopped),
            target,
            log: self.log.clone(),
            probe: MatchProbe::new(self.ack_reuse_window),
            ack_reuse_window: self.ack_reuse_window,
            links: Arc::clone(&self.links),
            group: self.group,
            refusal: None,
            timer: LazyTimer::default(),
            quorum: Arc::clone(&self.quorum),
            latency: Duration::ZERO,
            grants: Arc::clone(&self.grants),
            delay_timer: LazyTimer::default(),
            granted_lease: Arc::clone(&self.granted_lease),
            heartbeat: self.heartbeat,
            sends_heartbeats: false,
            last_heartbeat: None,
        }
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &BasicNode) -> PeerClient {
        PeerClient { sends_heartbeats: true, ..self.new_client(target, node).await }
    }
}

/// A client for one remote replica.
pub struct PeerClient {
    link: Arc<Link>,
    transport: Arc<dyn Transport>,
    throttle: Arc<Throttle>,
    fence: Arc<EpochFence>,
    stopped: Arc<SetOnce<()>>,
    target: u64,
    log: LogStore,
    probe: MatchProbe,
    ack_reuse_window: Duration,
    links: Arc<Links>,
    group: GroupId,
    /// The last rejection that was logged.
    refusal: Option<String>,
    /// Expires a held commit-only request.
    timer: LazyTimer,
    quorum: Arc<ThriftyQuorum>,
    /// The follower's smoothed acknowledgement latency.
    latency: Duration,
    /// Ends a thrifty replication delay.
    delay_timer: LazyTimer,
    grants: Arc<LeaseGrants>,
    granted_lease: Arc<GrantedLease>,
    heartbeat: Duration,
    /// Whether openraft uses this client for heartbeats only.
    sends_heartbeats: bool,
    last_heartbeat: Option<Heartbeat>,
}

/// A heartbeat that was sent to the follower.
#[derive(PartialEq)]
struct Heartbeat {
    vote: Vote,
    prev: Option<LogId>,
    commit: Option<LogId>,
    /// Whether the follower has confirmed that it has `prev`.
    is_matched: bool,
}

/// A request that awaits its response.
#[derive(Clone, Copy)]
struct SentRequest {
    term: u64,
    sent_at: Instant,
    /// The total size of its entries.
    bytes: usize,
}

fn unreachable(error: &LinkError) -> RpcError {
    RPCError::Unreachable(Unreachable::new(error))
}

fn broken() -> RpcError {
    RPCError::Network(NetworkError::from_string("replication stream disconnected"))
}

impl PeerClient {
    fn envelope(&self) -> pb::Envelope {
        self.links.envelope(self.target, self.group)
    }

    /// Decodes a response and records the lease that it grants. A rejection is logged only once,
    /// as retries are frequent.
    fn handle_response(
        &mut self,
        answer: Option<pb::ReplicateResponse>,
        sent: Option<SentRequest>,
    ) -> Result<AppendResult, RpcError> {
        // The link logs the disconnect.
        let answer = answer.ok_or_else(broken)?;
        let refusal = match &answer.result {
            Some(Answer::Error(why)) => Some(why),
            _ => None,
        };
        if self.refusal.as_ref() != refusal {
            if let Some(why) = refusal {
                self.fence.note_rejection(why);
                warn!(shard = self.group, peer = self.target, why, "peer rejected AppendEntries");
            }
            self.refusal = refusal.cloned();
        }
        let timeout_ms = answer.election_timeout_ms;
        let result = read_answer(answer);
        if let (Ok(Ok(_)), Some(SentRequest { term, sent_at, .. })) = (&result, sent) {
            self.grants.record(self.target, term, sent_at, timeout_ms);
            // A follower with a stalled disk still acknowledges heartbeats.
            if !self.sends_heartbeats {
                let kept = self.latency * (LATENCY_SMOOTHING - 1);
                self.latency = (kept + sent_at.elapsed()) / LATENCY_SMOOTHING;
                self.quorum.answered(self.target, self.latency);
            }
        }
        result
    }

    /// Whether the follower has confirmed the same heartbeat and keeps renewing the lease.
    /// Otherwise notes that this one is sent.
    fn skips_heartbeat(&mut self, request: &AppendRequest) -> bool {
        let vote = request.vote;
        let prev = request.prev_log_id;
        let commit = request.leader_commit;
        let skips = self.last_heartbeat == Some(Heartbeat { vote, prev, commit, is_matched: true })
            && self.grants.is_renewed(self.target, vote.leader_id.term, self.heartbeat);
        self.last_heartbeat = Some(Heartbeat { vote, prev, commit, is_matched: skips });
        skips
    }

    fn frame(&self, request: AppendRequest) -> pb::ReplicateRequest {
        pb::ReplicateRequest {
            envelope: Some(self.envelope()),
            session: 0,
            vote: Some(codec::vote_to_wire(&request.vote)),
            prev: request.prev_log_id.map(codec::log_id_to_wire),
            leader_commit: request.leader_commit.map(codec::log_id_to_wire),
            entries: request.entries.iter().map(codec::encode_entry).collect(),
            end: false,
            heartbeat: self.sends_heartbeats,
            renewals: Vec::new(),
            probe: false,
        }
    }
}

/// Completes at `deadline`, or when the replica has stopped.
async fn session_end(deadline: Option<Instant>, stopped: Arc<SetOnce<()>>) {
    match deadline {
        Some(deadline) => drop(tokio::time::timeout_at(deadline, stopped.wait()).await),
        None => *stopped.wait().await,
    }
}

fn read_answer(answer: pb::ReplicateResponse) -> Result<AppendResult, RpcError> {
    match answer.result {
        Some(Answer::Matched(id)) => Ok(Ok(Some(codec::log_id_from_wire(id)))),
        Some(Answer::MatchedNothing(_)) => Ok(Ok(None)),
        Some(Answer::Conflict(id)) => {
            // The peer protocol has no conflict hints; `match_probe` shortens the search instead.
            Ok(Err(AppendError::Conflict { log_id: codec::log_id_from_wire(id), hint: None }))
        }
        Some(Answer::HigherVote(vote)) => {
            Ok(Err(AppendError::HigherVote(codec::vote_from_wire(vote))))
        }
        Some(Answer::Error(error)) => Err(unreachable(&LinkError(error))),
        None => {
            Err(RPCError::Network(NetworkError::from_string("the peer sent an empty response")))
        }
    }
}

impl RaftNetworkV2<TypeConfig> for PeerClient {
    type SnapshotData = OpenSnapshot;

    async fn append_entries(
        &mut self,
        request: AppendRequest,
        option: RPCOption,
    ) -> Result<AppendResult, RpcError> {
        let once = futures::stream::iter([request]);
        let mut answers = self.stream_append(once, option).await?;
        answers.next().await.unwrap_or_else(|| Err(broken()))
    }

    fn stream_append<'s, S>(
        &'s mut self,
        mut input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Result<AppendResult, RpcError>>, RpcError>>
    where
        S: Stream<Item = AppendRequest> + Send + Unpin + 'static,
    {
        Box::pin(async move {
            let first = if self.sends_heartbeats { input.next().await } else { None };
            if let Some(request) = first.as_ref().filter(|it| self.skips_heartbeat(it)) {
                return Ok(futures::stream::iter([Ok(Ok(request.prev_log_id))]).boxed());
            }
            // openraft sends no further heartbeat until this one has ended.
            let deadline = self.sends_heartbeats.then(|| Instant::now() + option.hard_ttl());
            let ended = session_end(deadline, Arc::clone(&self.stopped));
            // Returns as soon as the link connects, so that a new leader is not delayed.
            let Some(session) = self.link.open_within(CONNECT_WAIT).await else {
                let why = format!("{} is not connected, or its disk hangs", self.link.addr());
                return Err(unreachable(&LinkError(why)));
            };
            let input = futures::stream::iter(first).chain(input);
            let running = AppendStream::new(self, session, input);
            let answers = futures::stream::unfold(running, |mut running| async move {
                running.next().await.map(|answer| (answer, running))
            });
            Ok(answers.take_until(ended).boxed())
        })
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        self.ask_for_vote(rpc, &option, false).await
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        if self.log.election_backoff().is_active() || self.granted_lease.admit(false).is_none() {
            // A rejection with the lowest vote has no effect, whereas an error would be logged.
            return Ok(VoteResponse::new(Vote::new(0, 0), None, false));
        }
        self.ask_for_vote(rpc, &option, true).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: SnapshotOf<TypeConfig, OpenSnapshot>,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        // A record that no replica has must not keep the peer from getting all others.
        let has_lost_records = snapshot.snapshot.views.iter().any(SnapshotView::is_beyond_repair);
        let knows_marks = self.link.supported_version() >= DAMAGE_MARKS_VERSION;
        let on_damage =
            if has_lost_records && knows_marks { OnDamage::Mark } else { OnDamage::Fail };
        // Held until the response, because the peer then needs the log that follows the snapshot.
        let (parts, _pins) = send_snapshot(
            self.envelope(),
            vote,
            *snapshot.snapshot,
            Arc::clone(&self.throttle),
            on_damage,
        );
        let send = self.transport.install_snapshot(&self.link.addr(), parts);
        let answer = tokio::select! {
            biased;
            closed = cancel => return Err(StreamingError::Closed(closed)),
            answer = send => answer,
        };
        let answer = answer.map_err(|e| StreamingError::Unreachable(Unreachable::new(&e)))?;
        let vote = answer.vote.map_or(vote, codec::vote_from_wire);
        Ok(SnapshotResponse::new(vote))
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RpcError> {
        let request = pb::HandOverRequest {
            envelope: Some(self.envelope()),
            from_leader: Some(codec::vote_to_wire(request.from_leader())),
            last: request.last_log_id().copied().map(codec::log_id_to_wire),
            to: *request.to_node_id(),
        };
        let call = self.transport.hand_over(&self.link.addr(), request);
        let answer = self.within(option.hard_ttl(), RPCTypes::TransferLeader, call).await?;
        let refused = answer.map_err(|e| unreachable(&e))?.refused;
        if refused.is_empty() {
            return Ok(Ok(()));
        }
        Err(RPCError::Network(NetworkError::from_string(refused)))
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(RETRY_BACKOFF)))
    }
}

impl PeerClient {
    /// Limits an RPC, because openraft waits for it indefinitely.
    async fn within<T>(
        &self,
        timeout: Duration,
        action: RPCTypes,
        call: impl Future<Output = T>,
    ) -> Result<T, RpcError> {
        tokio::time::timeout(timeout, call).await.map_err(|_| {
            let id = self.envelope().from;
            let target = self.target;
            RPCError::Timeout(Timeout { action, id, target, timeout })
        })
    }

    async fn ask_for_vote(
        &self,
        rpc: VoteRequest<TypeConfig>,
        _option: &RPCOption,
        pre_vote: bool,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        hook!(return super::planted::skip_election(&rpc, &self.grants));
        let request = pb::VoteRequest {
            envelope: Some(self.envelope()),
            vote: Some(codec::vote_to_wire(&rpc.vote)),
            last: rpc.last_log_id.map(codec::log_id_to_wire),
            leadership_transfer: rpc.leadership_transfer_from.is_some(),
            pre_vote,
        };
        let timeout = VOTE_TIMEOUT;
        hook!(let timeout = super::planted::drop_slow_votes(timeout, _option));
        let call = self.transport.vote(&self.link.addr(), request);
        let answer = self.within(timeout, RPCTypes::Vote, call).await?;
        let answer = answer.inspect_err(|e| self.fence.note_rejection(&e.0));
        let answer = answer.map_err(|e| unreachable(&e))?;
        let vote = answer.vote.map_or(rpc.vote, codec::vote_from_wire);
        let last = answer.last.map(codec::log_id_from_wire);
        Ok(VoteResponse::new(vote, last, answer.granted))
    }
}
