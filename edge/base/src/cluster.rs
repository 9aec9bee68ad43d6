//! The SDK clients, each behind one circuit breaker per shard and bound to one history.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::atomic::AtomicI64;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use client_sdk::ids::{HoldId, TripId};
use client_sdk::{Client, Enquiry, MAX_ENQUIRY_ITEMS, TripView, pb};
use futures::future::join_all;
use futures::{TryFutureExt as _, TryStreamExt as _};
use parking_lot::RwLock;
use tokio::sync::watch;

use crate::breaker::Breaker;
use crate::closure::Closure;
use crate::error::{Code, Error, Result};
use crate::tenant;
use crate::time::Time;

pub const RECONCILING: Code = Code::new("RECONCILING", 503);
/// How long a call waits for its trip. A process learns late that another one has unblocked it.
const BLOCKED_WAIT: Duration = Duration::from_secs(1);
/// How long the enquiries of one shard can delay the answers of the others.
const ENQUIRY_TIMEOUT: Duration = Duration::from_secs(5);

tokio::task_local! {
    static RECONCILED_HISTORY: u64;
    static WHILE_CLOSED: ();
    static CALLERS_HISTORY: u64;
}

/// Lets the calls of `work` run in a closed cluster. Only the reconciliation may use this. Its
/// calls use the edge's own credential, because a restore can lose a tenant's.
pub async fn while_closed<T>(work: impl Future<Output = T>) -> T {
    WHILE_CLOSED.scope((), work).await
}

/// Like [`while_closed`], and lets the calls reach blocked trips, in this history only.
pub async fn reconciling<T>(history: u64, work: impl Future<Output = T>) -> T {
    RECONCILED_HISTORY.scope(history, WHILE_CLOSED.scope((), work)).await
}

fn runs_while_closed() -> bool {
    WHILE_CLOSED.try_with(|_| ()).is_ok()
}

/// Keeps the calls of `work` in this history, even if the edge moves to a newer one meanwhile.
pub async fn bound_to<T>(history: u64, work: impl Future<Output = T>) -> T {
    CALLERS_HISTORY.scope(history, work).await
}

/// What this process may ask of the cluster.
#[derive(Default, PartialEq)]
pub struct Gate {
    /// The history that the database describes. Calls fail in any other.
    pub history: u64,
    /// When an edge first saw that history.
    pub changed_at: Option<Time>,
    /// The cluster's history, if it is older or a drill.
    pub refused: Option<u64>,
    /// The cluster may be a new one, which has none of the database's sales.
    pub is_other_cluster: bool,
    /// The id of the latest reconciliation.
    pub run: String,
    /// The trips that await reconciliation.
    pub blocked: HashSet<TripId>,
    pub blocks_all: bool,
    pub halt: Option<Halt>,
}

/// Why a shop does not act on its database, although it has the right cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Halt {
    /// This process has yet to compare the database with the cluster's present history.
    Unchecked,
    /// The database has lost changes, as after a restore.
    DatabaseBehind,
    /// Another process has given the database another mode.
    OtherMode,
}

impl From<Halt> for Error {
    fn from(halt: Halt) -> Self {
        RECONCILING.error(match halt {
            Halt::Unchecked => "the edge is comparing its database with the cluster; retry shortly",
            Halt::DatabaseBehind => {
                "the edge's database has lost changes, so no money moves and no message is sent; \
                run `seatgrid saga reconcile --after-restore --refund-unknown`"
            }
            Halt::OtherMode => {
                "another edge has changed whether the database is live, a test or a drill; give \
                all edges the same payment settings, and restart them"
            }
        })
    }
}

impl Gate {
    /// Fails unless the database, the cluster and the settings belong together.
    pub fn ensure_agreed(&self) -> Result<()> {
        let history = self.history;
        if self.refused > Some(history) {
            return Err(Code::UNAVAILABLE.error(REFUSED_DRILL));
        }
        if let Some(older) = self.refused {
            return Err(Code::UNAVAILABLE.error(format!(
                "the cluster has history {older}, which is older than the database's {history}; \
                connect to the restored cluster, or accept this one with \
                `seatgrid saga reconcile --after-restore`"
            )));
        }
        if self.is_other_cluster {
            return Err(other_cluster());
        }
        self.halt.map_or(Ok(()), |halt| Err(halt.into()))
    }
}

/// Why an edge does not use the cluster of a drill.
pub const REFUSED_DRILL: &str = "the cluster was restored with --drill; connect to the live \
    cluster and restart this edge, or use a copy of the database and set edge.drill";

/// A list of clients by history. It only grows, because running calls borrow them.
#[derive(Default)]
struct Bound(OnceLock<(u64, Client, Box<Self>)>);

impl Bound {
    fn get_or_add(&self, history: u64, connect: impl Fn() -> Client) -> &Client {
        let mut list = self;
        loop {
            let new = || (history, connect(), Box::default());
            match list.0.get_or_init(new) {
                (own, client, _) if *own == history => return client,
                (_, _, rest) => list = rest,
            }
        }
    }
}

/// Makes a linearizable read of a hold that does not exist. Only a live leader can answer it.
pub async fn reach_leader(client: &Client, shard: u32) -> Result<()> {
    let mut trips = (0_u64..).filter_map(|n| format!("readyz-{n}").parse::<TripId>().ok());
    let trip = trips.find(|trip| client.shard_of(trip).get() == shard).expect("the ids never end");
    match client.get_hold(&trip, client_sdk::new_command_id().into()).await.map_err(Error::from) {
        Err(error) if error.is_outage() => Err(error),
        _ => Ok(()),
    }
}

fn blocked() -> Error {
    RECONCILING.error("the trip is being reconciled after a restore; retry shortly")
}

fn other_cluster() -> Error {
    Code::UNAVAILABLE.error(
        "the cluster is not the one that the edge's database describes; connect to that cluster \
        or restore it, or accept this one with `seatgrid saga reconcile --after-restore`, or \
        start with a new database",
    )
}

#[derive(Clone)]
pub struct Cluster {
    /// Has the edge's own credential, which reaches all trips in any history.
    pub client: Client,
    pub closure: Arc<Closure>,
    /// The highest value of the shop's counter that this process has seen in either store. A
    /// database with a lower one has lost changes.
    pub seen_counter: Arc<AtomicI64>,
    bound: Arc<Bound>,
    bound_while_closed: Arc<Bound>,
    gate: watch::Sender<Arc<Gate>>,
    breakers: Arc<[Breaker]>,
    /// By organisation. Each has its own breakers, so that a revoked token affects no other.
    tenants: Arc<RwLock<HashMap<String, &'static Self>>>,
}

impl Cluster {
    pub fn new(client: Client) -> Self {
        let breakers = (0..client.shard_count()).map(|_| Breaker::new("the trip's shard"));
        Self {
            breakers: breakers.collect(),
            client,
            closure: Default::default(),
            seen_counter: Default::default(),
            bound: Default::default(),
            bound_while_closed: Default::default(),
            gate: Default::default(),
            tenants: Default::default(),
        }
    }

    pub fn gate(&self) -> Arc<Gate> {
        self.gate.borrow().clone()
    }

    pub fn set_gate(&self, gate: Gate) {
        self.gate.send_replace(Arc::new(gate));
    }

    /// Completes when a reconciliation other than `run` has begun.
    pub async fn next_run(&self, run: &str) {
        self.wait_for_gate(|gate| gate.run != run).await;
    }

    /// Completes when the gate meets `condition`.
    pub async fn wait_for_gate(&self, condition: impl Fn(&Gate) -> bool) {
        drop(self.gate.subscribe().wait_for(|gate| condition(gate)).await);
    }

    /// The history that the database describes, or the one that the caller is [`bound_to`].
    pub fn history(&self) -> u64 {
        CALLERS_HISTORY.try_with(|history| *history).unwrap_or_else(|_| self.gate.borrow().history)
    }

    /// The edge's own client, bound to `history`.
    pub fn in_history(&self, history: u64) -> &Client {
        self.bound.get_or_add(history, || self.client.in_history(history))
    }

    /// Like [`Self::in_history`], for the calls inside [`while_closed`].
    fn in_closed_history(&self, history: u64) -> &Client {
        self.bound_while_closed.get_or_add(history, || self.in_history(history).while_closed())
    }

    /// The edge's own client, bound to the history that the database describes.
    pub fn current(&self) -> &Client {
        self.in_history(self.history())
    }

    /// Decides whether this process may change an order, call the provider, run a job or send to a
    /// sink. While the gate disagrees, only the reconciliation may.
    pub fn ensure_agreed(&self) -> Result<()> {
        if runs_while_closed() { Ok(()) } else { self.gate.borrow().ensure_agreed() }
    }

    /// Completes when [`Gate::ensure_agreed`] passes.
    pub async fn until_agreed(&self) {
        self.wait_for_gate(|gate| gate.ensure_agreed().is_ok()).await;
    }

    /// Fails while a restore keeps this process from selling anything.
    pub fn ensure_ready(&self) -> Result<()> {
        let gate = self.gate();
        gate.ensure_agreed()?;
        if gate.blocks_all {
            let count = gate.blocked.len();
            return Err(RECONCILING.error(format!("all trips await reconciliation ({count})")));
        }
        Ok(())
    }

    /// Fails if a trip with this prefix is blocked. Call it after [`Self::client_of`].
    pub fn ensure_unblocked(&self, prefix: &str) -> Result<()> {
        let is_blocked = self.gate().blocked.iter().any(|trip| trip.as_str().starts_with(prefix));
        if is_blocked { Err(blocked()) } else { Ok(()) }
    }

    /// The history in which the trip may be used.
    async fn admit(&self, trip: &TripId) -> Result<u64> {
        if let Ok(history) = RECONCILED_HISTORY.try_with(|history| *history) {
            return Ok(history);
        }
        if self.gate.borrow().is_other_cluster {
            return Err(other_cluster());
        }
        let bound = CALLERS_HISTORY.try_with(|history| *history).ok();
        let history = |gate: &Gate| bound.unwrap_or(gate.history);
        let admit = |gate: &Gate| (!gate.blocked.contains(trip)).then_some(history(gate));
        let admitted = admit(&self.gate.borrow());
        if let Some(history) = admitted {
            return Ok(history);
        }
        let mut gates = self.gate.subscribe();
        let wait = async { admit(&**gates.wait_for(|it| admit(it).is_some()).await.ok()?) };
        Box::pin(tokio::time::timeout(BLOCKED_WAIT, wait)).await.ok().flatten().ok_or_else(blocked)
    }

    /// Sends the calls for an organisation's trips through `client` from now on.
    pub fn set_tenant(&self, org: &str, client: Client) {
        // Running calls borrow the client, so it is never freed. There is one per organisation,
        // and one more each time an operator revokes its token.
        self.tenants.write().insert(org.to_owned(), Box::leak(Box::new(Self::new(client))));
    }

    /// `None` unless the organisation's tenant is connected.
    pub fn tenant(&self, org: &str) -> Option<&Self> {
        self.tenants.read().get(org).copied()
    }

    /// The client of the organisation's tenant if it is connected, or else the edge's own.
    pub fn client_of(&self, org: &str) -> &Client {
        self.tenant(org).unwrap_or(self).in_history(self.history())
    }

    /// Runs `call` as the tenant of the trip's organisation, if it has one. Fails while the trip
    /// is blocked.
    pub async fn call<'a, T, F>(
        &'a self,
        trip: &TripId,
        call: impl FnOnce(&'a Client) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T, client_sdk::Error>>,
    {
        let (client, breaker) = self.route(trip).await?;
        // SDK futures are large; boxing keeps them from being copied through every caller.
        breaker.call(Box::pin(call(client)).err_into()).await
    }

    /// Like [`Self::call`], for a bundle or season. Runs as a tenant only if all trips are its own.
    /// There is no circuit breaker, because the failure of one shard must not open another's.
    pub async fn call_on_all<'a, T, F>(
        &'a self,
        trips: &[TripId],
        call: impl FnOnce(&'a Client) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T, client_sdk::Error>>,
    {
        Ok(Box::pin(call(self.client_for_all(trips).await?)).await?)
    }

    /// The answers to enquiries, in their order. The trips of one tenant and shard share a call, so
    /// that a shard which is down, or a trip which is blocked, fails only its own items.
    #[crate::boxed]
    pub async fn enquire(
        &self,
        items: Vec<(TripId, Enquiry)>,
        max_staleness: Duration,
    ) -> Vec<Result<pb::EnquiryAnswer>> {
        let mut groups = BTreeMap::<_, Vec<usize>>::new();
        for (index, (trip, _)) in items.iter().enumerate() {
            let blocked = self.gate().blocked.contains(trip).then_some(trip);
            let key = (tenant::of_trip(trip), self.client.shard_of(trip), blocked);
            groups.entry(key).or_default().push(index);
        }
        let mut calls = Vec::new();
        for indexes in groups.values().flat_map(|group| group.chunks(MAX_ENQUIRY_ITEMS)) {
            calls.push(self.enquire_together(&items, indexes, max_staleness));
        }
        let mut answers = Vec::from_iter(join_all(calls).await.into_iter().flatten());
        answers.sort_by_key(|(index, _)| *index);
        answers.into_iter().map(|(_, answer)| answer).collect()
    }

    async fn enquire_together(
        &self,
        items: &[(TripId, Enquiry)],
        indexes: &[usize],
        max_staleness: Duration,
    ) -> Vec<(usize, Result<pb::EnquiryAnswer>)> {
        let own = Vec::from_iter(indexes.iter().map(|&index| items[index].1.clone()));
        let trip = &items[indexes[0]].0;
        let call = async {
            let (client, breaker) = self.route(trip).await?;
            let call = Box::pin(client.enquire_stale(own, max_staleness)).err_into::<Error>();
            // A shard without a quorum can answer within a staleness. Its failed commands must not
            // stop such enquiries, and their answers must not close its breaker.
            if max_staleness.is_zero() { breaker.call(call).await } else { call.await }
        };
        let answered = tokio::time::timeout(ENQUIRY_TIMEOUT, call).await;
        let answers = match answered.unwrap_or_else(|_| Err(Error::timed_out())) {
            Ok(answers) => answers.into_iter().map(|it| it.map_err(Error::from)).collect(),
            Err(error) => vec![Err(error); indexes.len()],
        };
        indexes.iter().copied().zip(answers).collect()
    }

    async fn client_for_all(&self, trips: &[TripId]) -> Result<&Client> {
        let mut first_history = None;
        for trip in trips {
            // If the history changes meanwhile, the call fails.
            first_history.get_or_insert(self.admit(trip).await?);
        }
        let history = first_history.unwrap_or_else(|| self.history());
        if runs_while_closed() {
            return Ok(self.in_closed_history(history));
        }
        let mut orgs = trips.iter().map(tenant::of_trip);
        let shared = orgs.next().filter(|&first| orgs.all(|org| org == first));
        let owner = shared.and_then(|org| self.tenant(org)).unwrap_or(self);
        Ok(owner.in_history(history))
    }

    async fn route(&self, trip: &TripId) -> Result<(&Client, &Breaker)> {
        let history = self.admit(trip).await?;
        let (owner, client) = if runs_while_closed() {
            (self, self.in_closed_history(history))
        } else {
            let owner = self.tenant(tenant::of_trip(trip)).unwrap_or(self);
            (owner, owner.in_history(history))
        };
        let breaker = &owner.breakers[client.shard_of(trip).get() as usize];
        Ok((client, breaker))
    }

    /// A trip with its live holds and bookings, whose legs refer to the returned stops.
    #[crate::boxed]
    pub async fn trip_with_holds(
        &self,
        id: &TripId,
    ) -> Result<(pb::GetTripResponse, Vec<pb::GetHoldResponse>)> {
        let read = || self.call(id, |client| client.trip(id, TripView::default()));
        let request =
            pb::ListHoldsRequest { trip_id: id.to_string(), page_size: 1000, ..Default::default() };
        loop {
            let trip = read().await?;
            let holds =
                self.call(id, |client| client.list_holds(request.clone()).try_collect()).await?;
            if read().await?.stops == trip.stops {
                return Ok((trip, holds));
            }
        }
    }

    /// The hold's present state, or `None` if the cluster does not know it.
    pub async fn find_hold(
        &self,
        trip: &TripId,
        hold: HoldId,
    ) -> Result<Option<pb::GetHoldResponse>> {
        match self.call(trip, |client| client.get_hold(trip, hold)).await {
            Err(error) if error.status() == 404 => Ok(None),
            found => found.map(Some),
        }
    }
}
