//! Appends administrative actions to the audit logs in the metadata group.

use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use proto::pb::{AuditLog, AuditLogEntry, Code, Problem};
use tls::clock::unix_ms;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tracing::{info, warn};

use super::audit_chain::{RETAINED_ENTRIES, link};
use super::directory::{CHECKED, HEADS};
use crate::metadata::{Metadata, ProposeError, State, Transaction};

/// Entries that wait to be written; further actions are rejected.
const MAX_QUEUED: usize = 1_024;

/// Entries per transaction, which must stay under 256 KiB.
const MAX_BATCH: usize = 128;

/// Limits of an entry's actor and detail. Both full logs then take under 5 MiB of the metadata.
const MAX_ACTOR_BYTES: usize = 128;
const MAX_DETAIL_BYTES: usize = 256;

/// How long a reply waits for the entry with its result, which is written later otherwise.
const RESULT_WAIT: Duration = Duration::from_millis(250);

/// A response extension with a detail that only the handler knows, such as a new token's id.
#[derive(Clone)]
pub(crate) struct AuditNote(pub(crate) String);

pub(super) struct Action {
    log: AuditLog,
    entry: AuditLogEntry,
}

impl Action {
    pub(super) fn new(log: AuditLog, actor: String, action: String, detail: String) -> Self {
        Self { log, entry: AuditLogEntry { actor, action, detail, ..Default::default() } }
    }
}

struct Queued {
    action: Action,
    written: oneshot::Sender<Result<(), String>>,
}

pub(super) struct AuditWriter {
    node_id: u64,
    queue: mpsc::Sender<Queued>,
}

impl AuditWriter {
    pub(super) fn start(node_id: u64, metadata: Metadata, tasks: &mut JoinSet<()>) -> Self {
        let (queue, queued) = mpsc::channel(MAX_QUEUED);
        tasks.spawn(write_all(metadata, queued));
        Self { node_id, queue }
    }

    /// Records a request. The action must not run if this fails.
    pub(super) async fn begin(&self, action: &Action) -> Result<(), Problem> {
        self.append(action.log, action.entry.clone(), "REQUESTED").await.map_err(|why| {
            let message = format!("nothing was done, because the audit log is unavailable: {why}");
            Problem::new(Code::Unavailable, message)
        })
    }

    pub(super) async fn finish(&self, mut action: Action, outcome: &str, note: Option<AuditNote>) {
        if let Some(AuditNote(note)) = note {
            action.entry.detail = format!("{note}: {}", action.entry.detail);
        }
        if let Ok(Err(why)) =
            timeout(RESULT_WAIT, self.append(action.log, action.entry, outcome)).await
        {
            warn!(why, "the result of an action is missing from the audit log");
        }
    }

    async fn append(
        &self,
        log: AuditLog,
        mut entry: AuditLogEntry,
        outcome: &str,
    ) -> Result<(), String> {
        entry.time_ms = unix_ms();
        entry.node_id = self.node_id;
        entry.outcome = outcome.into();
        entry.actor.truncate(entry.actor.floor_char_boundary(MAX_ACTOR_BYTES));
        entry.detail.truncate(entry.detail.floor_char_boundary(MAX_DETAIL_BYTES));
        let (written, result) = oneshot::channel();
        let queued = Queued { action: Action { log, entry }, written };
        self.queue.try_send(queued).map_err(|_| "too many entries are waiting".to_owned())?;
        result.await.map_err(|_| "the node is stopping".to_owned())?
    }
}

fn name(log: AuditLog) -> &'static str {
    if log == AuditLog::Trips { "trips" } else { "cluster" }
}

fn entry_key(log: AuditLog, sequence: u64) -> String {
    format!("audit/{}/{sequence:020}", name(log))
}

/// This node's copy of a log. An undecodable entry is blank, which fails verification.
pub(crate) fn entries(state: &State, log: AuditLog) -> Vec<AuditLogEntry> {
    let decode =
        |(_, value): (&str, &Bytes)| AuditLogEntry::decode(value.clone()).unwrap_or_default();
    state.scan(&format!("audit/{}/", name(log))).map(decode).collect()
}

async fn write_all(metadata: Metadata, mut queue: mpsc::Receiver<Queued>) {
    let mut batch = Vec::new();
    while queue.recv_many(&mut batch, MAX_BATCH).await > 0 {
        let result = loop {
            let (transaction, linked) = extend(&metadata.state(), &batch);
            match metadata.transact(transaction).await {
                // Another node has appended first.
                Err(ProposeError::Conflict) => {}
                Err(error) => break Err(Problem::from(error).message),
                Ok(()) => break Ok(linked),
            }
        };
        // A log collector then has a copy that the cluster cannot change.
        for (log, entry) in result.iter().flatten() {
            let AuditLogEntry { sequence, actor, action, detail, outcome, hash, .. } = entry;
            let log = name(*log);
            let hash = hex::encode(hash);
            info!(log, sequence, actor, action, detail, outcome, hash, "audit log entry");
        }
        let result = result.map(drop);
        // The caller may have stopped waiting.
        batch.drain(..).for_each(|queued| drop(queued.written.send(result.clone())));
    }
}

/// The transaction that appends `batch`, and the resulting entries.
fn extend(state: &State, batch: &[Queued]) -> (Transaction, Vec<(AuditLog, AuditLogEntry)>) {
    let mut transaction = Transaction::default();
    let mut linked = Vec::new();
    for log in [AuditLog::Cluster, AuditLog::Trips] {
        let head_key = format!("{HEADS}{}", name(log));
        let stored = state.get(&head_key).cloned();
        let mut head = AuditLogEntry::decode(stored.clone().unwrap_or_default()).expect(CHECKED);
        let before = head.sequence;
        for queued in batch.iter().filter(|queued| queued.action.log == log) {
            head = link(&head, queued.action.entry.clone());
            transaction =
                transaction.put(entry_key(log, head.sequence), head.encode_to_vec().into());
            if head.sequence > RETAINED_ENTRIES {
                transaction = transaction.delete(entry_key(log, head.sequence - RETAINED_ENTRIES));
            }
            linked.push((log, head.clone()));
        }
        if head.sequence > before {
            transaction = transaction.expect(&head_key, stored);
            transaction = transaction.put(head_key, head.encode_to_vec().into());
        }
    }
    (transaction, linked)
}
