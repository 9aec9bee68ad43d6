//! The replication stream to one peer, shared by all groups.
//!
//! openraft opens many short sessions, one per run of entries or heartbeat. Frames carry a session
//! number, by which responses are routed back in order. When the stream breaks, all its sessions
//! end and the link reconnects.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::StreamExt as _;
use mutants::hook;
use parking_lot::Mutex;
use proto::pb;
use proto::pb::replicate_response::Result as Answer;
use tokio::sync::{Notify, broadcast, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tracing::{debug, error, info, warn};

use super::links::Links;
use super::probe::{PROBE_INTERVAL, Probes, Sample};
use super::round_trip::RoundTripMonitor;
use super::version::{BASE_VERSION, NodeProtocol};
use super::{Inbound, LINK_QUEUE_FRAMES, LinkError, SESSION_QUEUE_FRAMES, Transport};
use crate::lease::freshness::Proof;
use crate::lease::grants::LeaseGrants;
use crate::wal::GroupId;

/// Pause before connecting again, so that a dead peer costs little and a restarted one is found
/// soon.
const RECONNECT_PAUSE: Duration = Duration::from_millis(20);

/// Unanswered renewal requests that are remembered. An older one would grant an expired lease.
const MAX_PENDING_RENEWALS: usize = 16;

/// Age of a peer's unfinished write at which nothing more is sent to it, because even heartbeats
/// queue up there.
const HUNG_LIMIT: Duration = Duration::from_secs(6);

/// The stream to one peer.
#[derive(Debug)]
pub struct Link {
    node_id: u64,
    peer: u64,
    addr: watch::Sender<String>,
    /// Longer round trips cause a warning.
    max_round_trip: Option<Duration>,
    next_session: AtomicU64,
    /// Provides the envelope of probes.
    links: Weak<Links>,
    /// The peer's last reported entry limit, or 0. It still applies while the peer is down.
    max_entry_bytes: AtomicU64,
    connection: Mutex<Option<Connection>>,
    /// Notified on connect.
    came_up: Notify,
    /// Broadcasts disconnects.
    disconnects: broadcast::Sender<Disconnect>,
}

/// The stream to a peer broke.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Disconnect {
    pub(crate) peer: u64,
    pub(crate) at: Instant,
}

/// A connected stream.
#[derive(Debug)]
struct Connection {
    out: mpsc::Sender<pb::ReplicateRequest>,
    sessions: BTreeMap<u64, mpsc::Sender<pb::ReplicateResponse>>,
    probes: Probes,
    /// The peer's supported cluster version. Kept per connection, because the peer may be
    /// downgraded while it is disconnected.
    supported_version: u32,
    round_trips: RoundTripMonitor,
    /// Set once the peer has turned out to be too old. It then gets nothing but probes. An upgrade
    /// restarts it, and so ends the connection.
    refusal: Option<LinkError>,
    /// Oldest first, which is also the order of the responses.
    pending_renewals: VecDeque<PendingRenewals>,
    peer_time: Option<PeerTime>,
}

/// The peer's time in its latest response to renewals; see [`crate::lease::freshness`].
#[derive(Clone, Copy, Debug)]
struct PeerTime {
    answered_at_us: u64,
    received_at: Instant,
}

/// A request to renew the lease of one group's leader.
#[derive(Debug)]
pub(crate) struct Renewal {
    pub(crate) group: GroupId,
    pub(crate) term: u64,
    /// Records the renewal once it is granted.
    pub(crate) grants: Arc<LeaseGrants>,
    /// Absent unless the leader holds its lease.
    pub(crate) proof: Option<Proof>,
}

impl Renewal {
    fn to_wire(&self, peer_time: Option<PeerTime>) -> pb::LeaseRenewal {
        let mut renewal = pb::LeaseRenewal { group: self.group, term: self.term, freshness: None };
        // A proof says nothing about a time of the peer that may be later than its own.
        if let Some(Proof { time, index }) = self.proof
            && let Some(PeerTime { answered_at_us, received_at }) = peer_time
            && received_at <= time
        {
            renewal.freshness = Some(pb::FreshnessProof { answered_at_us, index });
        }
        renewal
    }
}

#[derive(Debug)]
struct PendingRenewals {
    session: u64,
    sent_at: Instant,
    renewals: Vec<Renewal>,
}

impl Connection {
    fn is_hung(&self) -> bool {
        self.probes.latest().is_some_and(|sample| sample.write_age() >= HUNG_LIMIT)
    }

    /// Records the granted renewals, if `response` answers a renewal request.
    fn record_renewals(&mut self, peer: u64, response: &pb::ReplicateResponse) {
        let is_answered = |it: &mut PendingRenewals| it.session == response.session;
        let Some(pending) = self.pending_renewals.pop_front_if(is_answered) else { return };
        if response.result.is_some() {
            return;
        }
        if let Some(answered_at_us) = response.answered_at_us {
            self.peer_time = Some(PeerTime { answered_at_us, received_at: Instant::now() });
        }
        for (it, _) in pending.renewals.iter().zip(&response.renewed).filter(|(_, yes)| **yes) {
            it.grants.record_renewal(peer, it.term, pending.sent_at, response.election_timeout_ms);
        }
    }
}

/// An ordered exchange of requests and responses, multiplexed on a link.
pub struct Session {
    link: Arc<Link>,
    number: u64,
    out: mpsc::Sender<pb::ReplicateRequest>,
    answers: mpsc::Receiver<pb::ReplicateResponse>,
}

impl Link {
    /// Starts to connect to a peer and keeps connecting until the link is dropped.
    pub(crate) fn start(
        node_id: u64,
        peer: u64,
        addr: &str,
        max_round_trip: Option<Duration>,
        transport: Arc<dyn Transport>,
        disconnects: broadcast::Sender<Disconnect>,
        links: Weak<Links>,
    ) -> Arc<Self> {
        let link = Arc::new(Self {
            node_id,
            peer,
            addr: watch::Sender::new(addr.to_owned()),
            max_round_trip,
            next_session: AtomicU64::new(1),
            links,
            max_entry_bytes: AtomicU64::new(0),
            connection: Mutex::new(None),
            came_up: Notify::new(),
            disconnects,
        });
        tokio::spawn(keep_connected(Arc::downgrade(&link), link.addr.subscribe(), transport));
        link
    }

    /// The address that the link dials.
    pub(super) fn addr(&self) -> String {
        self.addr.borrow().clone()
    }

    /// Redials if `addr` differs from the current address.
    pub(super) fn set_addr(&self, addr: &str) {
        if *self.addr.borrow() != addr {
            self.addr.send_replace(addr.to_owned());
        }
    }

    /// Opens a session, or `None` while the peer cannot be reached, is too old or its disk hangs.
    pub fn open(self: &Arc<Self>) -> Option<Session> {
        let mut connection = self.connection.lock();
        let connection = connection.as_mut().filter(|it| it.refusal.is_none() && !it.is_hung())?;
        let number = self.next_session.fetch_add(1, Ordering::Relaxed);
        let (tx, answers) = mpsc::channel(SESSION_QUEUE_FRAMES);
        connection.sessions.insert(number, tx);
        Some(Session { link: Arc::clone(self), number, out: connection.out.clone(), answers })
    }

    /// Opens a session once the peer is connected, or returns `None` after `timeout`.
    pub async fn open_within(self: &Arc<Self>, timeout: Duration) -> Option<Session> {
        let connected = async {
            loop {
                let came_up = self.came_up.notified();
                if let Some(session) = self.open() {
                    return session;
                }
                came_up.await;
            }
        };
        tokio::time::timeout(timeout, connected).await.ok()
    }

    /// The cluster version that the peer reported on the current connection, or 1.
    pub(crate) fn supported_version(&self) -> u32 {
        self.connection.lock().as_ref().map_or(BASE_VERSION, |current| current.supported_version)
    }

    /// Why the peer's requests are rejected, if its release is too old.
    pub(crate) fn refusal(&self) -> Option<LinkError> {
        self.connection.lock().as_ref()?.refusal.clone()
    }

    /// Sends renewals, unless the peer is unreachable, congested or too old.
    pub(super) fn renew_leases(&self, envelope: pb::Envelope, renewals: Vec<Renewal>) {
        let mut connection = self.connection.lock();
        let Some(connection) = connection.as_mut().filter(|it| it.refusal.is_none()) else {
            return;
        };
        let session = self.next_session.fetch_add(1, Ordering::Relaxed);
        let sent_at = Instant::now();
        hook!(super::planted::trust_sent_renewals(self.peer, &renewals, sent_at));
        let frame = pb::ReplicateRequest {
            envelope: Some(envelope),
            session,
            renewals: renewals.iter().map(|it| it.to_wire(connection.peer_time)).collect(),
            ..Default::default()
        };
        if connection.out.try_send(frame).is_ok() {
            if connection.pending_renewals.len() == MAX_PENDING_RENEWALS {
                connection.pending_renewals.pop_front();
            }
            connection.pending_renewals.push_back(PendingRenewals { session, sent_at, renewals });
        }
    }

    /// The peer's latest response to a probe, if it is recent.
    pub(crate) fn sample(&self) -> Option<Sample> {
        self.connection.lock().as_ref()?.probes.latest()
    }

    pub(crate) fn status(&self) -> pb::PeerLink {
        let connection = self.connection.lock();
        let age = connection.as_ref().and_then(|it| it.probes.answered_age());
        let probe_age_ms = age.map(crate::config::millis);
        let connected = connection.as_ref().is_some_and(|it| it.refusal.is_none());
        pb::PeerLink { node_id: self.peer, connected, probe_age_ms }
    }

    /// The largest entry that the peer can store, if it has reported that.
    pub(crate) fn max_entry_bytes(&self) -> Option<usize> {
        usize::try_from(self.max_entry_bytes.load(Ordering::Relaxed)).ok().filter(|&it| it > 0)
    }

    fn send_probe(&self) {
        let envelope = self.links.upgrade().map(|links| links.envelope(self.peer, 0));
        let mut connection = self.connection.lock();
        let Some(connection) = connection.as_mut() else { return };
        let session = self.next_session.fetch_add(1, Ordering::Relaxed);
        let frame = pb::ReplicateRequest {
            envelope,
            session,
            end: true,
            probe: true,
            ..Default::default()
        };
        if connection.out.try_send(frame).is_ok() {
            connection.probes.sent(session);
        }
    }

    fn connected(&self, out: mpsc::Sender<pb::ReplicateRequest>) {
        info!(peer = self.peer, addr = self.addr(), "connected to peer");
        *self.connection.lock() = Some(Connection {
            out,
            sessions: BTreeMap::new(),
            probes: Probes::default(),
            supported_version: BASE_VERSION,
            round_trips: RoundTripMonitor::default(),
            refusal: None,
            pending_renewals: VecDeque::new(),
            peer_time: None,
        });
        self.came_up.notify_waiters();
    }

    fn answer(&self, mut response: pb::ReplicateResponse) {
        let peer = NodeProtocol::announced(self.peer, response.protocol);
        if let Err(error) = NodeProtocol::local(self.node_id).check(peer) {
            response.result = Some(Answer::Error(error.0));
        }
        let release = self.check_release(&response);
        let mut connection = self.connection.lock();
        let Some(connection) = connection.as_mut() else { return };
        if let Err(error) = release {
            if connection.refusal.is_none() {
                error!(peer = self.peer, %error, "refusing a peer that is too old");
            }
            connection.refusal = Some(error);
            connection.sessions.clear();
            return;
        }
        if let Some(limit) = self.max_round_trip
            && let Some(warning) = connection.round_trips.received(response.session, limit)
        {
            warn!(peer = self.peer, "{warning}");
        }
        // A rejection is not a report: it may come from another node at the peer's address.
        if !matches!(response.result, None | Some(Answer::Error(_))) {
            connection.supported_version = response.supported_cluster_version.max(BASE_VERSION);
        }
        connection.record_renewals(self.peer, &response);
        connection.probes.received(&response);
        if let Some(status) = response.status {
            self.max_entry_bytes.store(status.max_entry_bytes, Ordering::Relaxed);
            if connection.is_hung() {
                connection.sessions.clear();
            }
        }
        let number = response.session;
        // A peer that answers more requests than it was sent ends the session.
        if connection.sessions.get(&number).is_some_and(|it| it.try_send(response).is_err()) {
            connection.sessions.remove(&number);
        }
    }

    fn check_release(&self, response: &pb::ReplicateResponse) -> Result<(), LinkError> {
        // A rejection may come from another node at the peer's address.
        if matches!(response.result, Some(Answer::Error(_))) {
            return Ok(());
        }
        let Some(links) = self.links.upgrade() else { return Ok(()) };
        links.check_release(self.peer, response.supported_cluster_version)
    }

    fn disconnected(&self, why: &str) {
        if self.connection.lock().take().is_some() {
            info!(peer = self.peer, addr = self.addr(), why, "lost the connection to peer");
            // Fails only if there are no subscribers.
            let _ = self.disconnects.send(Disconnect { peer: self.peer, at: Instant::now() });
        }
    }
}

/// Dispatches responses and reconnects until the link is dropped.
async fn keep_connected(
    link: Weak<Link>,
    mut address: watch::Receiver<String>,
    transport: Arc<dyn Transport>,
) {
    while link.strong_count() > 0 {
        let addr = address.borrow_and_update().clone();
        let why = tokio::select! {
            biased;
            why = connect(&link, &addr, &*transport) => why,
            // Also completes when the link is dropped.
            _ = address.changed() => "its address changed".to_owned(),
        };
        if let Some(link) = link.upgrade() {
            link.disconnected(&why);
        }
        tokio::time::sleep(RECONNECT_PAUSE).await;
    }
}

/// Runs one connection and returns why it ended.
async fn connect(link: &Weak<Link>, addr: &str, transport: &dyn Transport) -> String {
    let (out, frames) = mpsc::channel(LINK_QUEUE_FRAMES);
    match transport.replicate(addr, frames).await {
        Ok(inbound) => {
            if let Some(link) = link.upgrade() {
                link.connected(out);
            }
            // A task of its own, so that a response does not also poll its timer.
            let mut probing = JoinSet::new();
            probing.spawn(keep_probing(link.clone()));
            pass_answers(link, inbound).await
        }
        Err(error) => {
            debug!(addr, %error, "peer is unreachable");
            error.0
        }
    }
}

async fn keep_probing(link: Weak<Link>) {
    while link.upgrade().map(|link| link.send_probe()).is_some() {
        tokio::time::sleep(PROBE_INTERVAL).await;
    }
}

async fn pass_answers(link: &Weak<Link>, mut inbound: Inbound<pb::ReplicateResponse>) -> String {
    loop {
        match inbound.next().await {
            Some(Ok(response)) => match link.upgrade() {
                Some(link) => link.answer(response),
                None => return "the link is no longer used".to_owned(),
            },
            Some(Err(error)) => return error.0,
            None => return "the peer closed the stream".to_owned(),
        }
    }
}

impl Session {
    /// Sends one frame; false when the stream broke.
    pub async fn send(&self, mut frame: pb::ReplicateRequest) -> bool {
        frame.session = self.number;
        if frame.heartbeat
            && let Some(connection) = self.link.connection.lock().as_mut()
        {
            connection.round_trips.heartbeat_sent(self.number);
        }
        self.out.send(frame).await.is_ok()
    }

    /// The next answer; `None` when the stream broke.
    pub async fn answer(&mut self) -> Option<pb::ReplicateResponse> {
        self.answers.recv().await
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        if let Some(connection) = self.link.connection.lock().as_mut() {
            connection.sessions.remove(&self.number);
        }
        let end = pb::ReplicateRequest { session: self.number, end: true, ..Default::default() };
        // When the queue is full the peer learns of the end from the next session of the group.
        let _ = self.out.try_send(end);
    }
}
