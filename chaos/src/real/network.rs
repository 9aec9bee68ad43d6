//! In-process TCP proxies that block, delay or reset traffic without privileges. Plans without
//! network faults connect directly, to avoid the added latency.
//!
//! A flow is all traffic from one party to another: a connection from node 1 to node 2 carries flow
//! 1→2 and, with its replies, flow 2→1. A blocked flow delivers its bytes once unblocked, as TCP
//! retransmission would after a partition.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// One end of a flow: a node's number, or [`CLIENTS`].
pub type Party = u64;

/// All clients together.
pub const CLIENTS: Party = 0;

/// Read buffer size.
const CHUNK_BYTES: usize = 16 << 10;

/// Maximum chunks in flight per direction of a connection.
const CHUNKS_QUEUED: usize = 256;

/// Impairment of a flow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rule {
    /// Whether the flow is blocked.
    pub held: bool,
    /// Added latency in milliseconds.
    pub delay_ms: u64,
    /// Bandwidth per connection; 0 is unlimited.
    pub bytes_per_s: u64,
}

impl Rule {
    /// Nothing passes.
    pub const HELD: Self = Self { held: true, delay_ms: 0, bytes_per_s: 0 };

    fn and(self, other: Self) -> Self {
        let rate = [self.bytes_per_s, other.bytes_per_s].into_iter().filter(|&rate| rate > 0).min();
        Self {
            held: self.held || other.held,
            delay_ms: self.delay_ms.max(other.delay_ms),
            bytes_per_s: rate.unwrap_or(0),
        }
    }
}

/// A flow: from, to.
pub type Flow = (Party, Party);

/// Active faults by id.
#[derive(Debug, Default)]
struct Active {
    next: u64,
    rules: BTreeMap<u64, Vec<(Flow, Rule)>>,
}

/// A proxied route from one party to another's listener.
#[derive(Debug)]
struct Link {
    /// Incremented to reset every connection.
    reset: watch::Sender<u64>,
    /// Incremented to make every open connection half-open.
    silence: watch::Sender<u64>,
}

/// All links, and what happens to their flows.
#[derive(Debug)]
pub struct Network {
    /// The address to dial for each route.
    addresses: BTreeMap<Flow, SocketAddr>,
    flows: BTreeMap<Flow, watch::Sender<Rule>>,
    links: BTreeMap<Flow, Link>,
    active: Mutex<Active>,
    _proxies: JoinSet<()>,
}

impl Network {
    /// A network of direct connections, which supports no faults.
    #[must_use]
    pub fn straight(routes: BTreeMap<Flow, SocketAddr>) -> Arc<Self> {
        let flows = BTreeMap::new();
        let links = BTreeMap::new();
        let active = Mutex::default();
        Arc::new(Self { addresses: routes, flows, links, active, _proxies: JoinSet::new() })
    }

    /// Starts a proxy for each route, forwarding to the given address.
    ///
    /// # Errors
    /// If a port cannot be bound.
    pub async fn start(routes: &BTreeMap<Flow, SocketAddr>) -> std::io::Result<Arc<Self>> {
        let mut flows = BTreeMap::new();
        for &(from, to) in routes.keys() {
            for flow in [(from, to), (to, from)] {
                flows.entry(flow).or_insert_with(|| watch::channel(Rule::default()).0);
            }
        }
        let mut addresses = BTreeMap::new();
        let mut links = BTreeMap::new();
        let mut proxies = JoinSet::new();
        for (&(from, to), &target) in routes {
            let listener = TcpListener::bind("127.0.0.1:0").await?;
            addresses.insert((from, to), listener.local_addr()?);
            let link = Link { reset: watch::channel(0).0, silence: watch::channel(0).0 };
            let ends = Ends {
                target,
                there: flows[&(from, to)].subscribe(),
                back: flows[&(to, from)].subscribe(),
                reset: link.reset.subscribe(),
                silence: link.silence.subscribe(),
            };
            proxies.spawn(accept(listener, ends));
            links.insert((from, to), link);
        }
        let active = Mutex::default();
        Ok(Arc::new(Self { addresses, flows, links, active, _proxies: proxies }))
    }

    /// Where `from` dials `to`.
    #[must_use]
    pub fn address(&self, from: Party, to: Party) -> Option<SocketAddr> {
        self.addresses.get(&(from, to)).copied()
    }

    /// Applies rules until [`Network::end`] is called with the returned id.
    ///
    /// # Panics
    /// If a flow is not proxied, because the fault would be reported without having any effect.
    pub fn begin(&self, rules: Vec<(Flow, Rule)>) -> u64 {
        for (flow, _) in &rules {
            assert!(self.flows.contains_key(flow), "{flow:?} is not proxied");
        }
        let mut active = self.active.lock();
        active.next += 1;
        let number = active.next;
        active.rules.insert(number, rules);
        self.settle(&active);
        number
    }

    /// Removes the rules with this id.
    pub fn end(&self, number: u64) {
        let mut active = self.active.lock();
        active.rules.remove(&number);
        self.settle(&active);
    }

    fn settle(&self, active: &Active) {
        for (flow, sender) in &self.flows {
            let rules = active.rules.values().flatten().filter(|(on, _)| on == flow);
            let rule = rules.fold(Rule::default(), |sum, (_, rule)| sum.and(*rule));
            sender.send_if_modified(|now| std::mem::replace(now, rule) != rule);
        }
    }

    /// The links between two parties, in both directions.
    fn between(&self, a: Party, b: Party) -> impl Iterator<Item = &Link> {
        assert!(self.flows.contains_key(&(a, b)), "traffic between {a} and {b} is not proxied");
        [self.links.get(&(a, b)), self.links.get(&(b, a))].into_iter().flatten()
    }

    /// Breaks every connection between two parties.
    ///
    /// # Panics
    /// As [`Network::begin`].
    pub fn reset(&self, a: Party, b: Party) {
        for link in self.between(a, b) {
            link.reset.send_modify(|count| *count += 1);
        }
    }

    /// Silences every connection between two parties that is open now.
    ///
    /// # Panics
    /// As [`Network::begin`].
    pub fn silence(&self, a: Party, b: Party) {
        for link in self.between(a, b) {
            link.silence.send_modify(|count| *count += 1);
        }
    }
}

/// Target address and control channels of a proxied connection.
#[derive(Clone)]
struct Ends {
    target: SocketAddr,
    there: watch::Receiver<Rule>,
    back: watch::Receiver<Rule>,
    reset: watch::Receiver<u64>,
    silence: watch::Receiver<u64>,
}

async fn accept(listener: TcpListener, ends: Ends) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((dialer, _)) => drop(connections.spawn(carry(dialer, ends.clone()))),
                // Out of file descriptors: wait for connections to close.
                Err(_) => tokio::time::sleep(Duration::from_millis(20)).await,
            },
            Some(_) = connections.join_next() => {}
        }
    }
}

/// Proxies one connection until it closes or is reset.
async fn carry(mut dialer: TcpStream, mut ends: Ends) {
    ends.reset.mark_unchanged();
    ends.silence.mark_unchanged();
    let mut target = None;
    let mut reset = ends.reset.clone();
    tokio::select! {
        // An error on either side closes both sockets.
        _ = connect(&mut dialer, &mut target, ends) => {}
        Ok(()) = reset.changed() => {
            for stream in [Some(dialer), target].into_iter().flatten() {
                // The connection may already be closed.
                let _ = stream.set_zero_linger();
            }
        }
    }
}

async fn connect(
    dialer: &mut TcpStream,
    target: &mut Option<TcpStream>,
    mut ends: Ends,
) -> std::io::Result<()> {
    passes(&mut ends.there).await;
    let target = target.insert(TcpStream::connect(ends.target).await?);
    dialer.set_nodelay(true)?;
    target.set_nodelay(true)?;
    let (dialer_in, dialer_out) = dialer.split();
    let (target_in, target_out) = target.split();
    let there = pump(dialer_in, target_out, ends.there, ends.silence.clone());
    let back = pump(target_in, dialer_out, ends.back, ends.silence);
    tokio::try_join!(there, back).map(drop)
}

/// Completes when the flow is not held.
async fn passes(flow: &mut watch::Receiver<Rule>) -> Rule {
    let passing = flow.wait_for(|rule| !rule.held).await.map(|rule| *rule);
    match passing {
        Ok(rule) => rule,
        // The network was dropped, which also aborts this task.
        Err(_) => std::future::pending().await,
    }
}

/// Forwards one direction of a connection until EOF.
async fn pump(
    from: ReadHalf<'_>,
    to: WriteHalf<'_>,
    flow: watch::Receiver<Rule>,
    mut silence: watch::Receiver<u64>,
) -> std::io::Result<()> {
    let (queue, queued) = mpsc::channel(CHUNKS_QUEUED);
    let moved = async {
        tokio::try_join!(read(from, queue, flow.clone()), write(to, queued, flow)).map(drop)
    };
    tokio::select! {
        moved = moved => moved,
        // Keep the sockets open, so that neither side notices.
        Ok(()) = silence.changed() => std::future::pending().await,
    }
}

async fn read(
    mut from: ReadHalf<'_>,
    queue: mpsc::Sender<(Instant, Bytes)>,
    mut flow: watch::Receiver<Rule>,
) -> std::io::Result<()> {
    let mut buffer = vec![0; CHUNK_BYTES];
    loop {
        passes(&mut flow).await;
        let length = from.read(&mut buffer).await?;
        let delay = Duration::from_millis(flow.borrow().delay_ms);
        let chunk = Bytes::copy_from_slice(&buffer[..length]);
        // A failed writer reports its own error. An empty chunk marks EOF.
        if queue.send((Instant::now() + delay, chunk)).await.is_err() || length == 0 {
            return Ok(());
        }
    }
}

async fn write(
    mut to: WriteHalf<'_>,
    mut queued: mpsc::Receiver<(Instant, Bytes)>,
    mut flow: watch::Receiver<Rule>,
) -> std::io::Result<()> {
    while let Some((due, chunk)) = queued.recv().await {
        // Even an elapsed deadline would wait for the next timer tick, 1 to 2 ms.
        if due > Instant::now() {
            tokio::time::sleep_until(due).await;
        }
        let rule = passes(&mut flow).await;
        if chunk.is_empty() {
            return to.shutdown().await;
        }
        if let Some(micros) = (chunk.len() as u64 * 1_000_000).checked_div(rule.bytes_per_s) {
            tokio::time::sleep(Duration::from_micros(micros)).await;
        }
        to.write_all(&chunk).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An echo server as party 2, and a proxied connection to it from party 1.
    async fn echo() -> (Arc<Network>, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let target = listener.local_addr().unwrap();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (mut from, mut to) = stream.into_split();
                tokio::spawn(async move { tokio::io::copy(&mut from, &mut to).await });
            }
        });
        let network = Network::start(&BTreeMap::from([((1, 2), target)])).await.unwrap();
        let stream = TcpStream::connect(network.address(1, 2).unwrap()).await.unwrap();
        (network, stream)
    }

    async fn answers(stream: &mut TcpStream) -> bool {
        let mut byte = [0];
        let answer = async {
            stream.write_all(&[7]).await?;
            stream.read_exact(&mut byte).await
        };
        matches!(tokio::time::timeout(Duration::from_millis(200), answer).await, Ok(Ok(_)))
    }

    #[test]
    #[should_panic(expected = "is not proxied")]
    fn faults_require_a_proxied_flow() {
        let there = SocketAddr::from(([127, 0, 0, 1], 7));
        let network = Network::straight(BTreeMap::from([((1, 2), there)]));
        assert_eq!(network.address(1, 2), Some(there));
        network.begin(vec![((1, 2), Rule::HELD)]);
    }

    #[tokio::test]
    async fn held_messages_are_delivered_later() {
        let (network, mut stream) = echo().await;
        assert!(answers(&mut stream).await);
        for flow in [(1, 2), (2, 1)] {
            let cut = network.begin(vec![(flow, Rule::HELD)]);
            assert!(!answers(&mut stream).await);
            network.end(cut);
            let mut late = [0];
            stream.read_exact(&mut late).await.unwrap();
            assert_eq!(late, [7]);
        }
    }

    #[tokio::test]
    async fn overlapping_faults_end_one_by_one() {
        let (network, mut stream) = echo().await;
        let first = network.begin(vec![((1, 2), Rule::HELD)]);
        let second = network.begin(vec![((1, 2), Rule::HELD)]);
        network.end(first);
        assert!(!answers(&mut stream).await);
        network.end(second);
        assert!(answers(&mut stream).await);
    }

    #[tokio::test]
    async fn a_broken_connection_is_noticed_and_a_silent_one_is_not() {
        let (network, mut stream) = echo().await;
        assert!(answers(&mut stream).await);
        network.silence(1, 2);
        assert!(!answers(&mut stream).await);
        let mut fresh = TcpStream::connect(network.address(1, 2).unwrap()).await.unwrap();
        assert!(answers(&mut fresh).await, "new connections work");
        network.reset(1, 2);
        let mut byte = [0];
        assert!(fresh.read_exact(&mut byte).await.is_err());
    }
}
