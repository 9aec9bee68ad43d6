//! Tests of retries and timeouts when a peer is unreachable or silent.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::BoxFuture;
use openraft::BasicNode;
use openraft::entry::RaftEntry as _;
use openraft::errors::RPCError;
use openraft::network::{RPCOption, RaftNetworkFactory as _, RaftNetworkV2 as _};
use openraft::raft::{TransferLeaderRequest, VoteRequest};
use proto::pb;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::client::{CONNECT_WAIT, GroupNetwork, Links, PeerClient, VOTE_TIMEOUT};
use super::thrifty_replication::{MIN_BATCH_DELAY, ThriftyQuorum};
use super::{Inbound, LinkError, Transport};
use crate::disk::MemDisk;
use crate::lease::granted::GrantedLease;
use crate::lease::grants::LeaseGrants;
use crate::log::store::LogStore;
use crate::types::{AppendRequest, Entry, EntryPayload, Vote, log_id};
use crate::wal::{Options, Wal};

/// A transport whose peer is offline, or connects later with an empty log.
#[derive(Debug, Default)]
pub(crate) struct OfflineTransport {
    /// Delay until the peer connects.
    pub(crate) back_after: Option<Duration>,
    /// Whether the peer ignores replication requests.
    pub(crate) is_silent: bool,
    /// The response to `recall`, given even while offline.
    pub(crate) remembers: Option<pb::RecallResponse>,
    /// The protocol and cluster version in its replication responses. Absent by default.
    pub(crate) versions: (Option<pb::PeerProtocol>, u32),
}

impl Transport for OfflineTransport {
    fn replicate(
        &self,
        _: &str,
        frames: mpsc::Receiver<pb::ReplicateRequest>,
    ) -> BoxFuture<'static, Result<Inbound<pb::ReplicateResponse>, LinkError>> {
        let back_after = self.back_after;
        let is_silent = self.is_silent;
        let (protocol, supported_cluster_version) = self.versions;
        Box::pin(async move {
            let Some(pause) = back_after else { return std::future::pending().await };
            tokio::time::sleep(pause).await;
            let answers = futures::stream::unfold(frames, move |mut frames| async move {
                let session = frames.recv().await?.session;
                let result = Some(pb::replicate_response::Result::MatchedNothing(true));
                Some((
                    Ok(pb::ReplicateResponse {
                        election_timeout_ms: 0,
                        session,
                        result,
                        protocol,
                        supported_cluster_version,
                        ..Default::default()
                    }),
                    frames,
                ))
            });
            Ok(answers.filter(move |_| std::future::ready(!is_silent)).boxed())
        })
    }

    fn vote(
        &self,
        _: &str,
        _: pb::VoteRequest,
    ) -> BoxFuture<'static, Result<pb::VoteResponse, LinkError>> {
        Box::pin(std::future::pending())
    }

    fn hand_over(
        &self,
        _: &str,
        _: pb::HandOverRequest,
    ) -> BoxFuture<'static, Result<pb::HandOverResponse, LinkError>> {
        Box::pin(std::future::pending())
    }

    fn recall(
        &self,
        _: &str,
        _: pb::RecallRequest,
    ) -> BoxFuture<'static, Result<pb::RecallResponse, LinkError>> {
        let answer = self.remembers.clone();
        Box::pin(async move {
            match answer {
                Some(answer) => Ok(answer),
                None => std::future::pending().await,
            }
        })
    }

    fn install_snapshot(
        &self,
        _: &str,
        _: mpsc::Receiver<pb::InstallSnapshotRequest>,
    ) -> BoxFuture<'static, Result<pb::InstallSnapshotResponse, LinkError>> {
        Box::pin(std::future::pending())
    }
}

/// A client whose peer is permanently or temporarily offline.
async fn client(back_after: Option<Duration>) -> PeerClient {
    client_of(2, back_after, Arc::new(ThriftyQuorum::of(0, &[2, 3]))).await
}

async fn client_of(
    peer: u64,
    back_after: Option<Duration>,
    quorum: Arc<ThriftyQuorum>,
) -> PeerClient {
    let transport = OfflineTransport { back_after, ..Default::default() };
    network(transport, quorum).new_client(peer, &BasicNode::new("nowhere")).await
}

/// A network whose peer is connected but never responds.
fn silent_network() -> GroupNetwork {
    let back_after = Some(Duration::ZERO);
    let transport = OfflineTransport { back_after, is_silent: true, ..Default::default() };
    network(transport, Arc::new(ThriftyQuorum::of(0, &[2, 3])))
}

fn network(transport: OfflineTransport, quorum: Arc<ThriftyQuorum>) -> GroupNetwork {
    let links = Links::new("cluster".to_owned(), 1, Arc::new(transport));
    let opened = Wal::open(Arc::new(MemDisk::new()), Path::new("wal"), Options::default());
    let log = LogStore::new(opened.expect("a new log opens").0, 0);
    let grants = Arc::new(LeaseGrants::new(Duration::from_secs(1)));
    let ack_reuse_window = Duration::ZERO;
    let fence = Arc::default();
    let granted_lease = Arc::new(GrantedLease::new(Duration::ZERO));
    let heartbeat = Duration::ZERO;
    GroupNetwork {
        links,
        group: 0,
        log,
        ack_reuse_window,
        quorum,
        grants,
        granted_lease,
        heartbeat,
        fence,
        stopped: Arc::default(),
    }
}

/// The timeout that openraft proposes for a request.
const TIMEOUT: Duration = Duration::from_millis(70);

fn request() -> AppendRequest {
    AppendRequest {
        vote: Vote::new_committed(1, 1),
        prev_log_id: None,
        entries: Vec::new(),
        leader_commit: Some(log_id(1, 1, 1)),
    }
}

#[tokio::test(start_paused = true)]
async fn a_request_to_an_offline_peer_fails_after_waiting_for_the_connection() {
    let mut client = client(None).await;
    let began = Instant::now();
    let requests = futures::stream::iter([request()]);
    let appended = client.stream_append(requests, RPCOption::new(TIMEOUT)).await;
    assert!(matches!(appended, Err(RPCError::Unreachable(_))));
    assert_eq!(began.elapsed(), CONNECT_WAIT);
}

/// A new leader sends immediately, possibly before its links have connected.
#[tokio::test(start_paused = true)]
async fn a_request_waits_for_a_peer_that_is_about_to_be_connected() {
    let connects_after = Duration::from_millis(3);
    let mut client = client(Some(connects_after)).await;
    let began = Instant::now();
    let at_once = futures::stream::iter([request()]);
    let appended = client.stream_append(at_once, RPCOption::new(TIMEOUT)).await;
    let Ok(mut answers) = appended else { panic!("the peer is connected") };
    assert!(matches!(answers.next().await, Some(Ok(Ok(None)))));
    assert_eq!(began.elapsed(), connects_after);
}

/// openraft would wait indefinitely, and send no further heartbeat meanwhile.
#[tokio::test(start_paused = true)]
async fn every_short_rpc_to_a_silent_peer_times_out() {
    let mut network = silent_network();
    let node = BasicNode::new("nowhere");
    let mut client = network.new_heartbeat_client(2, &node).await;
    let vote = request().vote;
    let option = RPCOption::new(TIMEOUT);
    let began = Instant::now();
    assert!(client.append_entries(request(), option.clone()).await.is_err());
    assert_eq!(began.elapsed(), TIMEOUT);
    let transfer =
        client.transfer_leader(TransferLeaderRequest::new(vote, 2, None), option.clone());
    assert!(matches!(transfer.await, Err(RPCError::Timeout(_))));
    assert_eq!(began.elapsed(), 2 * TIMEOUT);
    let answer = client.vote(VoteRequest::new(vote, None), option).await;
    assert!(matches!(answer, Err(RPCError::Timeout(_))));
    assert_eq!(began.elapsed(), 2 * TIMEOUT + VOTE_TIMEOUT);
}

#[tokio::test(start_paused = true)]
async fn replication_to_a_silent_peer_ends_with_the_replica() {
    let mut network = silent_network();
    let mut client = network.new_client(2, &BasicNode::new("nowhere")).await;
    let requests = futures::stream::iter([request()]);
    let appended = client.stream_append(requests, RPCOption::new(TIMEOUT)).await;
    let Ok(mut answers) = appended else { panic!("the peer is connected") };
    let waited = tokio::time::timeout(100 * TIMEOUT, answers.next()).await;
    assert!(waited.is_err(), "a slow disk may delay the response");
    network.stopped.set(()).expect("it is set once");
    assert!(answers.next().await.is_none());
}

/// Requests to the follower outside the quorum are delayed after a small entry.
#[tokio::test(start_paused = true)]
async fn one_of_two_followers_is_sent_small_entries_together() {
    let mut asked_after = Vec::new();
    for peer in [2, 3] {
        let quorum = Arc::new(ThriftyQuorum::of(0, &[2, 3]));
        let mut client = client_of(peer, Some(Duration::ZERO), Arc::clone(&quorum)).await;
        tokio::time::advance(TIMEOUT).await;
        [2, 3].into_iter().for_each(|peer| quorum.answered(peer, Duration::ZERO));
        let began = Instant::now();
        let (tell, told) = std::sync::mpsc::channel();
        let requests = (1..=2).map(move |index| {
            tell.send(began.elapsed()).unwrap();
            let payload = EntryPayload::Normal(bytes::Bytes::from(vec![0; 100]).into());
            AppendRequest { entries: vec![Entry::new(log_id(1, 1, index), payload)], ..request() }
        });
        let appended =
            client.stream_append(futures::stream::iter(requests), RPCOption::new(TIMEOUT)).await;
        let Ok(answers) = appended else { panic!("the peer is connected") };
        assert!(answers.all(|answer| async move { matches!(answer, Ok(Ok(None))) }).await);
        asked_after.push(told.iter().last().unwrap());
    }
    asked_after.sort();
    assert_eq!(asked_after[0], Duration::ZERO);
    assert!((MIN_BATCH_DELAY..2 * MIN_BATCH_DELAY).contains(&asked_after[1]), "{asked_after:?}");
}

#[tokio::test(start_paused = true)]
async fn the_latency_of_a_quorum_member_sets_the_batching_delay() {
    let quorum = Arc::new(ThriftyQuorum::of(0, &[2, 3]));
    let mut client = client_of(2, Some(Duration::ZERO), Arc::clone(&quorum)).await;
    tokio::time::sleep(TIMEOUT).await;
    assert_eq!(quorum.batch_delay(), MIN_BATCH_DELAY);
    let requests = futures::stream::iter([request()]);
    let appended = client.stream_append(requests, RPCOption::new(TIMEOUT)).await;
    let Ok(mut answers) = appended else { panic!("the peer is connected") };
    assert!(futures::poll!(answers.next()).is_pending(), "the request is in flight");
    let latency = Duration::from_millis(16);
    tokio::time::advance(latency).await;
    assert!(matches!(answers.next().await, Some(Ok(Ok(None)))));
    // The first sample counts for an eighth, and the delay is eight times the smoothed latency.
    assert_eq!(quorum.batch_delay(), latency);
}
