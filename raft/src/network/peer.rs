//! The receiving side of peer RPCs: routes requests to local replicas.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::BoxStream;
use mutants::hook;
use openraft::raft::{TransferLeaderRequest, VoteRequest, VoteResponse};
use parking_lot::{Mutex, RwLock};
use proto::pb;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;
use tracing::error;

use super::inbound_session::{InboundSession, start_session};
use super::snapshot_receiver;
use crate::config::millis;
use crate::error::Stopped;
use crate::group::Replica;
use crate::lease::freshness::Proof;
use crate::log::codec;
use crate::machine::Machine;
use crate::transport::links::Links;
use crate::transport::probe::WallClock;
use crate::transport::settings::{PeerSettings, check_nodes};
use crate::transport::version::{BASE_VERSION, NodeProtocol, PROTOCOL};
use crate::transport::{Inbound, LINK_QUEUE_FRAMES, LinkError};
use crate::types::Vote;
use crate::wal::GroupId;

/// Minimum interval between log messages about incompatible peers, which retry constantly.
const INCOMPATIBLE_LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Handles peer requests for every group of a node.
#[derive(Debug)]
pub struct PeerHandler<M: Machine> {
    pub(crate) cluster_id: RwLock<String>,
    node_id: u64,
    settings: PeerSettings,
    groups: RwLock<BTreeMap<GroupId, Replica<M>>>,
    closing: watch::Sender<bool>,
    /// The highest cluster version that this node supports.
    supported_version: AtomicU32,
    /// When an incompatible peer was last logged.
    incompatible_logged_at: Mutex<Option<Instant>>,
    pub(crate) wall_clock: OnceLock<WallClock>,
    /// Only responses show the release of a peer, so the links know which peers are too old.
    pub(crate) links: OnceLock<Weak<Links>>,
}

impl<M: Machine> PeerHandler<M> {
    /// Creates a handler with no groups.
    pub fn new(cluster_id: String, node_id: u64) -> Arc<Self> {
        Self::with_settings(cluster_id, node_id, PeerSettings::default())
    }

    pub(crate) fn with_settings(
        cluster_id: String,
        node_id: u64,
        settings: PeerSettings,
    ) -> Arc<Self> {
        let groups = RwLock::default();
        let closing = watch::Sender::new(false);
        Arc::new(Self {
            cluster_id: RwLock::new(cluster_id),
            node_id,
            settings,
            groups,
            closing,
            supported_version: AtomicU32::new(BASE_VERSION),
            incompatible_logged_at: Mutex::default(),
            wall_clock: OnceLock::new(),
            links: OnceLock::new(),
        })
    }

    pub(crate) fn supported_version(&self) -> u32 {
        self.supported_version.load(Ordering::Relaxed)
    }

    pub(crate) fn set_supported_version(&self, version: u32) {
        self.supported_version.store(version.max(BASE_VERSION), Ordering::Relaxed);
    }

    /// Ends every stream: peers see at once that this node is gone.
    pub fn close(&self) {
        self.closing.send_replace(true);
        self.groups.write().clear();
    }

    pub(crate) fn add(&self, replica: Replica<M>) {
        self.groups.write().insert(replica.group(), replica);
    }

    pub(crate) fn replica(&self, group: GroupId) -> Option<Replica<M>> {
        self.groups.read().get(&group).cloned()
    }

    /// The shards of the replicas that are running.
    pub(crate) fn running(&self) -> Vec<Range<u32>> {
        self.groups.read().values().filter(|it| !it.has_stopped()).map(Replica::shards).collect()
    }

    pub(crate) fn remove(&self, group: GroupId) {
        self.groups.write().remove(&group);
    }

    /// Finds the target replica.
    fn route(&self, envelope: Option<&pb::Envelope>) -> Result<Replica<M>, LinkError> {
        let group = self.check(envelope)?.group;
        self.replica(group)
            .ok_or_else(|| LinkError(format!("shard {group} is not running on this node")))
    }

    /// Rejects a message for another node or cluster, so that a misconfigured address cannot
    /// disrupt this node.
    fn check<'a>(&self, envelope: Option<&'a pb::Envelope>) -> Result<&'a pb::Envelope, LinkError> {
        let envelope = envelope.ok_or_else(|| LinkError("the message has no envelope".into()))?;
        let cluster_id = self.cluster_id.read();
        if envelope.cluster_id != *cluster_id || envelope.to != self.node_id {
            return Err(LinkError(format!(
                "the message is for node {} of cluster {:?}, this is node {} of {:?}",
                envelope.to, envelope.cluster_id, self.node_id, *cluster_id
            )));
        }
        NodeProtocol::local(self.node_id)
            .check(NodeProtocol::announced(envelope.from, envelope.protocol))
            .and_then(|()| self.settings.check_shards(envelope))
            .inspect_err(|error| self.log_incompatible(envelope.from, error))?;
        self.check_release(envelope.from)?;
        Ok(envelope)
    }

    /// Rejects a peer that is known to be too old. Its link has logged that.
    fn check_release(&self, peer: u64) -> Result<(), LinkError> {
        let links = self.links.get().and_then(Weak::upgrade);
        let link = links.and_then(|links| links.existing(peer));
        link.and_then(|link| link.refusal()).map_or(Ok(()), Err)
    }

    /// Answers coalesced heartbeats on a stream that was opened at `opened_at`.
    fn renew_leases(
        &self,
        frame: &pb::ReplicateRequest,
        opened_at: Instant,
    ) -> pb::ReplicateResponse {
        let from = match self.check(frame.envelope.as_ref()) {
            Ok(envelope) => envelope.from,
            Err(error) => return refusal(frame.session, error),
        };
        let groups = self.groups.read();
        let now_us = opened_at.elapsed().as_micros() as u64;
        let renew = |it: &pb::LeaseRenewal| {
            let Some(replica) = groups.get(&it.group) else { return false };
            if !replica.renew_lease(Vote::new_committed(it.term, from)) {
                return false;
            }
            // A time in the future cannot be from this stream.
            if let Some(sent) = it.freshness.filter(|sent| sent.answered_at_us <= now_us) {
                let time = opened_at + Duration::from_micros(sent.answered_at_us);
                replica.record_freshness(Proof { time, index: sent.index });
            }
            true
        };
        pb::ReplicateResponse {
            session: frame.session,
            renewed: frame.renewals.iter().map(renew).collect(),
            answered_at_us: Some(now_us),
            ..Default::default()
        }
    }

    fn answer_probe(&self, frame: &pb::ReplicateRequest) -> pb::ReplicateResponse {
        if let Err(error) = self.check(frame.envelope.as_ref()) {
            return refusal(frame.session, error);
        }
        let groups = self.groups.read();
        let wal = groups.values().next().map(|replica| &replica.group_shards().wal);
        let status = Some(pb::PeerStatus {
            wall_clock_ms: self.wall_clock.get().map_or(0, |clock| clock.0()),
            write_age_ms: wal.map_or(0, |wal| millis(wal.write_age())),
            max_entry_bytes: wal.map_or(0, |wal| wal.record_limit() as u64),
        });
        pb::ReplicateResponse { session: frame.session, status, ..Default::default() }
    }

    fn log_incompatible(&self, peer: u64, error: &LinkError) {
        let mut logged_at = self.incompatible_logged_at.lock();
        if logged_at.is_none_or(|at| at.elapsed() >= INCOMPATIBLE_LOG_INTERVAL) {
            *logged_at = Some(Instant::now());
            error!(peer, %error, "rejecting requests from an incompatible peer");
        }
    }

    /// Serves one peer's replication stream until it ends.
    pub fn replicate(
        self: &Arc<Self>,
        inbound: Inbound<pb::ReplicateRequest>,
    ) -> BoxStream<'static, pb::ReplicateResponse> {
        let (answers, out) = mpsc::channel(LINK_QUEUE_FRAMES);
        tokio::spawn(Arc::clone(self).serve(inbound, answers));
        let handler = Arc::clone(self);
        let add_node_info = move |response| pb::ReplicateResponse {
            protocol: Some(PROTOCOL),
            supported_cluster_version: handler.supported_version(),
            election_timeout_ms: handler.settings.election_timeout_ms,
            // Nodes of 0.5.0 read these two.
            renews_leases: true,
            answers_probes: true,
            ..response
        };
        ReceiverStream::new(out).map(add_node_info).boxed()
    }

    async fn serve(
        self: Arc<Self>,
        mut inbound: Inbound<pb::ReplicateRequest>,
        answers: mpsc::Sender<pb::ReplicateResponse>,
    ) {
        let mut sessions: BTreeMap<u64, InboundSession<M>> = BTreeMap::new();
        let mut closing = self.closing.subscribe();
        let opened_at = Instant::now();
        loop {
            let frame = tokio::select! {
                biased;
                frame = inbound.next() => frame,
                // End the stream when the handler is closed or dropped.
                _ = closing.wait_for(|&closing| closing) => return,
            };
            let Some(Ok(frame)) = frame else { return };
            let session = frame.session;
            if frame.probe {
                // If the receiver is gone, the stream is about to end.
                let _ = answers.send(self.answer_probe(&frame)).await;
            }
            if frame.end {
                sessions.remove(&session);
                continue;
            }
            if !frame.renewals.is_empty() {
                // If the receiver is gone, the stream is about to end.
                let _ = answers.send(self.renew_leases(&frame, opened_at)).await;
                continue;
            }
            let serving = match sessions.entry(session) {
                Entry::Occupied(open) => open.into_mut(),
                Entry::Vacant(new) => match self.route(frame.envelope.as_ref()) {
                    Ok(replica) => {
                        let sender = frame.envelope.as_ref();
                        replica.note_leader_timeout(sender.map_or(0, |it| it.election_timeout_ms));
                        let heartbeat =
                            frame.vote.filter(|_| frame.heartbeat).map(codec::vote_from_wire);
                        let requests =
                            start_session(replica.clone(), session, heartbeat, answers.clone());
                        let peer = sender.map_or(0, |it| it.from);
                        new.insert(InboundSession { peer, replica, requests })
                    }
                    Err(error) => {
                        refuse(&answers, session, error).await;
                        continue;
                    }
                },
            };
            // The session may have been opened before the release of its peer was known.
            if let Err(error) = self.check_release(serving.peer).and_then(|()| serving.pass(frame))
            {
                refuse(&answers, session, error).await;
            }
        }
    }

    /// Answers a vote or pre-vote.
    ///
    /// # Errors
    /// When the message is not for this node, or the replica may not vote.
    pub async fn vote(&self, request: pb::VoteRequest) -> Result<pb::VoteResponse, LinkError> {
        let replica = self.route(request.envelope.as_ref())?;
        let vote = request.vote.ok_or_else(|| LinkError("the request has no vote".into()))?;
        replica.admit_epoch(vote.term)?;
        if !replica.may_vote() {
            return Err(LinkError("the replica is being rebuilt and may not vote yet".into()));
        }
        // A leader that transfers leadership has given up its lease.
        if replica.startup_lease().is_active() && !request.leadership_transfer {
            return Err(LinkError("voting is disabled until the startup lease expires".into()));
        }
        let mut rpc = VoteRequest::new(
            codec::vote_from_wire(vote),
            request.last.map(codec::log_id_from_wire),
        );
        // The target of a transfer has the whole log of the leader that authorized it, so its last
        // entry names that leader.
        let transferred = request.last.filter(|_| request.leadership_transfer);
        rpc.leadership_transfer_from =
            transferred.map(|last| Vote::new_committed(last.term, last.node_id));
        let raft = replica.raft();
        let admitted = replica.granted_lease().admit(request.leadership_transfer);
        let answer = match &admitted {
            // A rejection with the lowest vote has no effect, whereas an error would be logged.
            None => Ok(VoteResponse::new(Vote::new(0, 0), None, false)),
            Some(_) if request.pre_vote => raft.pre_vote(rpc).await,
            Some(_) => raft.vote(rpc).await,
        };
        let mut answer = answer.map_err(|e| LinkError(e.to_string()))?;
        if request.pre_vote && replica.log().election_backoff().is_active() {
            answer.vote_granted = false;
        }
        hook!(let answer = super::planted::vote_for_everybody(answer, vote));
        Ok(pb::VoteResponse {
            vote: Some(codec::vote_to_wire(&answer.vote)),
            granted: answer.vote_granted,
            last: answer.last_log_id.map(codec::log_id_to_wire),
        })
    }

    /// Handles a leadership transfer. The target campaigns if its log is up to date.
    ///
    /// # Errors
    /// When the message is not for this node.
    pub async fn hand_over(
        &self,
        request: pb::HandOverRequest,
    ) -> Result<pb::HandOverResponse, LinkError> {
        let replica = self.route(request.envelope.as_ref())?;
        let from =
            request.from_leader.ok_or_else(|| LinkError("the request has no vote".into()))?;
        let from = codec::vote_from_wire(from);
        replica.admit_leader(from)?;
        let last = request.last.map(codec::log_id_from_wire);
        let rpc = TransferLeaderRequest::new(from, request.to, last);
        replica.granted_lease().release(from);
        let _admitted = replica.granted_lease().admit(true);
        let answer = replica.raft().handle_transfer_leader(rpc).await;
        let refused = match answer {
            Ok(Ok(())) => String::new(),
            Ok(Err(error)) => error.to_string(),
            Err(error) => return Err(LinkError(error.to_string())),
        };
        Ok(pb::HandOverResponse { refused })
    }

    /// Reports the local replica's log state to a recovering peer, or to a leader that changes the
    /// membership.
    ///
    /// # Errors
    /// When the message is not for this node, or the sender lists different nodes.
    pub fn recall(&self, request: &pb::RecallRequest) -> Result<pb::RecallResponse, LinkError> {
        let replica = self.route(request.envelope.as_ref())?;
        let peer = request.envelope.as_ref().map_or(0, |envelope| envelope.from);
        if replica.has_stopped() {
            return Err(LinkError(Stopped.to_string()));
        }
        let state = replica.log_state().map_err(|e| LinkError(e.to_string()))?;
        let ours: Vec<u64> = if state.blank {
            replica.initial_voters().iter().copied().collect()
        } else {
            Vec::new()
        };
        check_nodes(&ours, &request.nodes).inspect_err(|e| self.log_incompatible(peer, e))?;
        Ok(pb::RecallResponse { supported_cluster_version: self.supported_version(), ..state })
    }

    /// Streams stored data of a shard to a peer whose own copy is damaged.
    ///
    /// # Errors
    /// When the message is not for this node, or the replica has no such data.
    pub async fn fetch_snapshot(
        &self,
        request: pb::FetchSnapshotRequest,
    ) -> Result<BoxStream<'static, pb::InstallSnapshotRequest>, LinkError> {
        self.route(request.envelope.as_ref())?.serve_fetch(request).await
    }

    /// Stages a peer's snapshot, which is committed when openraft installs it. openraft ignores a
    /// snapshot older than the local commit index.
    ///
    /// # Errors
    /// When the snapshot is truncated or cannot be written.
    pub async fn install_snapshot(
        &self,
        mut parts: Inbound<pb::InstallSnapshotRequest>,
    ) -> Result<pb::InstallSnapshotResponse, LinkError> {
        let first = parts.next().await.transpose()?.and_then(|part| part.part);
        let Some(pb::install_snapshot_request::Part::Header(header)) = first else {
            return Err(LinkError("the snapshot stream has no header".into()));
        };
        let replica = self.route(header.envelope.as_ref())?;
        let vote = header.vote.ok_or_else(|| LinkError("the snapshot has no vote".into()))?;
        let vote = codec::vote_from_wire(vote);
        replica.admit_leader(vote)?;
        // A stopped replica must release the write lock, so that its data can be deleted.
        let staged = tokio::select! {
            biased;
            () = replica.stopping() => return Err(LinkError(Stopped.to_string())),
            staged = snapshot_receiver::stage(&replica, vote, header, parts) => staged?,
        };
        let snapshot = staged.open().map_err(|e| LinkError(e.to_string()))?;
        let answer = replica.raft().install_full_snapshot(vote, snapshot);
        let answer = answer.await.map_err(|e| LinkError(e.to_string()))?;
        Ok(pb::InstallSnapshotResponse { vote: Some(codec::vote_to_wire(&answer.vote)) })
    }
}

async fn refuse(answers: &mpsc::Sender<pb::ReplicateResponse>, session: u64, error: LinkError) {
    // If the receiver is gone, the session has already ended.
    let _ = answers.send(refusal(session, error)).await;
}

fn refusal(session: u64, error: LinkError) -> pb::ReplicateResponse {
    let result = Some(pb::replicate_response::Result::Error(error.0));
    pb::ReplicateResponse { session, result, ..Default::default() }
}
