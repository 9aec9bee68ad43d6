//! A Redis client that batches its callers' commands and waits once per batch for a majority.
//!
//! `WAITAOF` blocks its connection, so a second batch behind it would only queue. Commands
//! therefore collect until a connection is free, and reads have a connection of their own.

use std::io;
use std::net::SocketAddr;
use std::num::{NonZeroU16, NonZeroU64};
use std::sync::Arc;
use std::time::Duration;

use client_sdk::ids::HoldId;
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use tokio::sync::{Mutex, oneshot};

use super::wire::{Wire, write_command, write_length, write_number, write_word};
use crate::lane::{Answer, Lane};
use crate::seller::{Action, Order, Seller};
use crate::systems::calls::Calls;
use crate::workload::SeatRequest;

const SCRIPT: &[u8] = include_bytes!("quorum.lua");

/// Maximum commands per batch. Under load, the primary and the replicas run different batches.
const MAX_BATCH: usize = 256;

/// Long enough that a disk stall shows up as latency rather than failures.
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);

type Reply<T> = oneshot::Sender<io::Result<T>>;
type Change = (Action, Order, Reply<Answer>);
type Read = (u32, Reply<()>);

/// The connections close when the last clone is dropped.
#[derive(Clone)]
pub(crate) struct QuorumClient {
    changes: UnboundedSender<Change>,
    reads: UnboundedSender<Read>,
}

impl QuorumClient {
    pub(super) async fn connect(primary: SocketAddr, connections: NonZeroU16) -> io::Result<Self> {
        let (changes, queue) = mpsc::unbounded_channel();
        let queue = Arc::new(Mutex::new(queue));
        for _ in 0..connections.get() {
            let mut wire = Wire::connect(primary).await?;
            let script = wire.call(&[b"SCRIPT", b"LOAD", SCRIPT]).await?;
            tokio::spawn(send_changes(wire, script, Arc::clone(&queue)));
        }
        let (reads, queue) = mpsc::unbounded_channel();
        tokio::spawn(send_reads(Wire::connect(primary).await?, queue));
        Ok(Self { changes, reads })
    }
}

impl Seller for QuorumClient {
    async fn read(&self, trip: u32) -> io::Result<()> {
        let (reply, answer) = oneshot::channel();
        self.reads.send((trip, reply)).map_err(|_| io::ErrorKind::NotConnected)?;
        answer.await.map_err(|_| io::ErrorKind::NotConnected)?
    }

    async fn change(&self, action: Action, order: Order) -> io::Result<Answer> {
        let (reply, answer) = oneshot::channel();
        self.changes.send((action, order, reply)).map_err(|_| io::ErrorKind::NotConnected)?;
        answer.await.map_err(|_| io::ErrorKind::NotConnected)?
    }
}

/// Waits for commands. Returns `None` once the client is gone.
async fn next_batch<T>(queue: &mut UnboundedReceiver<T>) -> Option<Vec<T>> {
    let mut batch = vec![queue.recv().await?];
    // Let the other callers that are ready add their commands.
    tokio::task::yield_now().await;
    batch.extend(std::iter::from_fn(|| queue.try_recv().ok()).take(MAX_BATCH - 1));
    Some(batch)
}

async fn send_reads(mut wire: Wire, mut queue: UnboundedReceiver<Read>) {
    while let Some(batch) = next_batch(&mut queue).await {
        for (trip, _) in &batch {
            write_command(&mut wire.out, &[b"HLEN", itoa::Buffer::new().format(*trip).as_bytes()]);
        }
        for (_, reply) in batch {
            let _ = reply.send(wire.reply().await.map(drop));
        }
    }
}

async fn send_changes(
    mut wire: Wire,
    script: String,
    queue: Arc<Mutex<UnboundedReceiver<Change>>>,
) {
    loop {
        let Some(mut batch) = next_batch(&mut *queue.lock().await).await else { return };
        write_batch(&mut wire.out, &script, &batch);
        request_durability(&mut wire, 1, WAIT_TIMEOUT);
        if let Err(error) = answer_batch(&mut wire, &mut batch).await {
            for (.., reply) in batch {
                let _ = reply.send(Err(io::Error::other(error.to_string())));
            }
            return;
        }
    }
}

/// Encodes a call of [`SCRIPT`].
fn write_batch(out: &mut Vec<u8>, script: &str, batch: &[Change]) {
    let words = batch.iter().map(|(_, order, _)| 6 + usize::from(order.ask.places()));
    write_length(out, b'*', 3 + words.sum::<usize>());
    write_word(out, b"EVALSHA");
    write_word(out, script.as_bytes());
    write_number(out, 2 * batch.len());
    for (action, order, _) in batch {
        let mut key = [*action as u8; 17];
        key[1..].copy_from_slice(order.id.as_bytes());
        write_word(out, &key);
    }
    for (_, order, _) in batch {
        write_number(out, order.ask.trip);
    }
    for (action, Order { ask, .. }, _) in batch {
        write_word(out, action.name().as_bytes());
        write_number(out, ask.buyer);
        write_number(out, ask.ttl_s);
        write_number(out, ask.places());
        for leg in ask.legs().unwrap_or(0..=0) {
            ask.seats().for_each(|seat| write_number(out, u64::from(leg) << 32 | u64::from(seat)));
        }
    }
}

/// Answers refusals at once and changes when they are durable. An error leaves the rest in `batch`.
async fn answer_batch(wire: &mut Wire, batch: &mut Vec<Change>) -> io::Result<()> {
    let outcomes = wire.reply().await?;
    for (outcome, (action, order, reply)) in outcomes.bytes().zip(std::mem::take(batch)) {
        match outcome {
            b'D' => batch.push((action, order, reply)),
            b'T' => drop(reply.send(Ok(Answer::Taken))),
            _ => drop(reply.send(Ok(Answer::Failed))),
        }
    }
    let durable = is_durable(wire, 1).await?;
    for (action, _, reply) in batch.drain(..) {
        let done = if action == Action::Hold { Answer::Held } else { Answer::Ended };
        let _ = reply.send(Ok(if durable { done } else { Answer::Failed }));
    }
    Ok(())
}

/// Queues a wait until the primary and `replicas` replicas have flushed this connection's writes.
///
/// `WAITAOF` alone takes up to a second: it asks the replicas for their offsets once, they answer
/// with the offset from before their fsync, and their next report is the periodic one. After
/// `WAIT`, the question arrives when the fsync is done.
pub(super) fn request_durability(wire: &mut Wire, replicas: u8, timeout: Duration) {
    let replicas = replicas.to_string();
    let timeout = timeout.as_millis().to_string();
    write_command(&mut wire.out, &[b"WAIT", replicas.as_bytes(), timeout.as_bytes()]);
    write_command(&mut wire.out, &[b"WAITAOF", b"1", replicas.as_bytes(), timeout.as_bytes()]);
}

/// Reads the replies to [`request_durability`]. A timeout shows only in their counts.
pub(super) async fn is_durable(wire: &mut Wire, replicas: u8) -> io::Result<bool> {
    let _received = wire.reply().await?;
    let local = wire.reply().await?;
    let remote = wire.reply().await?;
    Ok(local == "1" && remote.parse().is_ok_and(|count: u8| count >= replicas))
}

/// A task that awaits several calls on a shared client.
pub(super) struct QuorumLane {
    client: QuorumClient,
    /// The first half of each hold id. The second half is the buyer.
    id_prefix: NonZeroU64,
    calls: Calls<io::Result<(u32, Answer)>>,
}

impl QuorumLane {
    pub(super) fn new(client: QuorumClient, id_prefix: NonZeroU64) -> Self {
        Self { client, id_prefix, calls: Calls::new() }
    }
}

impl Lane for QuorumLane {
    fn ask(&mut self, ask: &SeatRequest, token: u32) {
        let id = u128::from(self.id_prefix.get()) << 64 | u128::from(ask.buyer);
        let order = Order { id: HoldId::from_u128(id).expect("the id is not zero"), ask: *ask };
        let client = self.client.clone();
        let action = Action::of(ask.step);
        self.calls.push(async move { Ok((token, client.change(action, order).await?)) });
    }

    async fn answers(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
        let mut result = Ok(());
        let take = |answer| match answer {
            Ok(answer) => into.push(answer),
            Err(error) => result = Err(error),
        };
        self.calls.finished(take).await;
        result
    }
}
