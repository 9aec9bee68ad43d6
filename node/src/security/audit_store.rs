//! How the audit logs are stored in the metadata group, and which entries remain.
//!
//! A log is a chain of its newest entries. Tenants share the trips log, so two more rules apply:
//!
//! 1. A tenant's request is first stored as *pending*, outside the chain. It enters the chain with
//!    its result, or is withdrawn if it was refused. If its node stops first, any node moves it
//!    into the chain a minute later.
//! 2. An entry that leaves the chain is *kept*. When too many are, the party that has the most
//!    loses its oldest. Each tenant is a party. Any other credential is two, of which one has the
//!    results of its successful actions. An edge calls for many users with one credential, and the
//!    failing calls of one must not displace what the others have done.
//!
//! Example: tenant `b` deletes a trip, and tenant `a` then updates its own 10,000 times. The chain
//! has only entries of `a`. The kept entries are the two of `b`, and 2,046 of `a`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use aws_lc_rs::digest::{SHA256, digest};
use bytes::Bytes;
use prost::Message as _;
use proto::pb::{AuditLog, AuditLogEntry};

use super::audit_chain::{RETAINED_ENTRIES, link};
use super::directory::{CHECKED, HEADS};
use crate::metadata::{State, Transaction};

/// Precedes the id of a pending request.
const PENDING: &str = "audit/pending/";

/// Precedes `PARTY/SEQUENCE`.
const KEPT: &str = "audit/kept/";

const MAX_KEPT: usize = 2_048;

/// The age at which a pending request counts as abandoned by its node.
const ABANDONED_AFTER_MS: u64 = 60_000;

/// Abandoned requests per transaction.
const MAX_ABANDONED: usize = 32;

/// The outcome of an action that has succeeded.
pub(super) const SUCCESS: &str = "OK";

/// An entry with its caller's tenant.
#[derive(Clone)]
pub(super) struct Record {
    pub(super) entry: AuditLogEntry,
    /// Empty for a caller without a tenant.
    pub(super) tenant: String,
}

/// Follows a stored entry. An earlier release skips it as an unknown field of the entry.
#[derive(Clone, PartialEq, prost::Message)]
struct Owner {
    #[prost(string, tag = "100")]
    tenant: String,
}

impl Record {
    fn encode(&self) -> Bytes {
        let owner = Owner { tenant: self.tenant.clone() };
        [self.entry.encode_to_vec(), owner.encode_to_vec()].concat().into()
    }

    /// A tenant's name, or a short text with a dot, which no tenant's name has.
    fn party(&self) -> String {
        if !self.tenant.is_empty() {
            return self.tenant.clone();
        }
        // Without the token's id or the certificate's serial, so that a renewal is no new party.
        let actor = &self.entry.actor;
        let name = actor.rsplit_once(" (").map_or(actor.as_str(), |(name, _)| name);
        let credential = hex::encode(&digest(&SHA256, name.as_bytes()).as_ref()[..8]);
        let kind = if self.entry.outcome == SUCCESS { "done" } else { "other" };
        format!("{credential}.{kind}")
    }

    /// An undecodable entry is blank, which fails verification.
    fn decode(stored: &Bytes) -> Self {
        let entry = AuditLogEntry::decode(stored.clone()).unwrap_or_default();
        Self { entry, tenant: Owner::decode(stored.clone()).unwrap_or_default().tenant }
    }
}

/// A write to a log.
pub(super) enum Change {
    Append(Record),
    /// Stores a request as pending.
    Announce {
        id: u64,
        request: Record,
    },
    /// Appends a pending request, and then its result if that is known.
    Publish {
        id: u64,
        result: Option<Record>,
    },
    /// Deletes a pending request.
    Withdraw {
        id: u64,
    },
}

pub(super) fn name(log: AuditLog) -> &'static str {
    if log == AuditLog::Trips { "trips" } else { "cluster" }
}

fn entry_key(log: AuditLog, sequence: u64) -> String {
    format!("audit/{}/{sequence:020}", name(log))
}

fn pending_key(id: u64) -> String {
    format!("{PENDING}{id:016x}")
}

fn kept_key(party: &str, sequence: u64) -> String {
    format!("{KEPT}{party}/{sequence:020}")
}

/// The chain of a log in this node's copy, oldest first.
pub(crate) fn entries(state: &State, log: AuditLog) -> Vec<AuditLogEntry> {
    let prefix = format!("audit/{}/", name(log));
    state.scan(&prefix).map(|(_, stored)| Record::decode(stored).entry).collect()
}

/// The entries that have left the chain and are kept, oldest first.
pub(crate) fn kept_entries(state: &State, log: AuditLog) -> Vec<AuditLogEntry> {
    if log != AuditLog::Trips {
        return Vec::new();
    }
    let mut all = Vec::from_iter(state.scan(KEPT).map(|(_, stored)| Record::decode(stored).entry));
    all.sort_unstable_by_key(|entry| entry.sequence);
    all
}

/// The sequence numbers of the kept entries by party, ascending.
struct Kept(BTreeMap<String, VecDeque<u64>>);

impl Kept {
    fn read(state: &State) -> Self {
        let mut all = BTreeMap::<_, VecDeque<_>>::new();
        for (key, _) in state.scan(KEPT) {
            let Some((party, sequence)) = key[KEPT.len()..].split_once('/') else { continue };
            all.entry(party.to_owned()).or_default().extend(sequence.parse::<u64>().ok());
        }
        Self(all)
    }

    /// Returns the key of the entry that has to make room, if one has to.
    fn add(&mut self, party: String, sequence: u64) -> Option<String> {
        self.0.entry(party).or_default().push_back(sequence);
        if self.0.values().map(VecDeque::len).sum::<usize>() <= MAX_KEPT {
            return None;
        }
        let parties = self.0.iter_mut();
        let (party, own) =
            parties.max_by_key(|(_, own)| (own.len(), Reverse(own.front().copied())))?;
        Some(kept_key(party, own.pop_front()?))
    }
}

/// Builds the transaction for a batch of changes to one log.
pub(super) struct Draft<'a> {
    state: &'a State,
    log: AuditLog,
    head: AuditLogEntry,
    /// The new value of each changed key, or `None` to delete it.
    writes: BTreeMap<String, Option<Bytes>>,
    /// Read when the first entry leaves the chain.
    kept: Option<Kept>,
    appended: Vec<AuditLogEntry>,
}

impl<'a> Draft<'a> {
    pub(super) fn new(state: &'a State, log: AuditLog) -> Self {
        let stored = state.get(&head_key(log)).cloned().unwrap_or_default();
        let head = AuditLogEntry::decode(stored).expect(CHECKED);
        Self { state, log, head, writes: BTreeMap::new(), kept: None, appended: Vec::new() }
    }

    pub(super) fn apply(&mut self, change: &Change) {
        match change {
            Change::Append(record) => self.append(record.clone()),
            Change::Announce { id, request } => {
                self.writes.insert(pending_key(*id), Some(request.encode()));
            }
            Change::Publish { id, result } => {
                self.publish(pending_key(*id));
                if let Some(result) = result {
                    self.append(result.clone());
                }
            }
            Change::Withdraw { id } => {
                self.writes.insert(pending_key(*id), None);
            }
        }
    }

    /// Appends the pending requests whose result has not come for a long time.
    pub(super) fn publish_abandoned(&mut self, now_ms: u64) {
        if self.log != AuditLog::Trips {
            return;
        }
        let is_abandoned = |stored: &Bytes| {
            now_ms.saturating_sub(Record::decode(stored).entry.time_ms) > ABANDONED_AFTER_MS
        };
        let state = self.state;
        let abandoned = state.scan(PENDING).filter(|(_, stored)| is_abandoned(stored));
        for (key, _) in abandoned.take(MAX_ABANDONED) {
            self.publish(key.to_owned());
        }
    }

    /// The request is no longer pending if a node has taken it for abandoned.
    fn publish(&mut self, key: String) {
        let stored = self.state.get(&key).cloned();
        let written = self.writes.insert(key, None);
        if let Some(request) = written.unwrap_or(stored) {
            self.append(Record::decode(&request));
        }
    }

    fn append(&mut self, Record { entry, tenant }: Record) {
        self.head = link(&self.head, entry);
        let sequence = self.head.sequence;
        let record = Record { entry: self.head.clone(), tenant };
        self.writes.insert(entry_key(self.log, sequence), Some(record.encode()));
        self.appended.push(record.entry);
        if sequence > RETAINED_ENTRIES {
            self.evict(sequence - RETAINED_ENTRIES);
        }
    }

    fn evict(&mut self, sequence: u64) {
        let state = self.state;
        let key = entry_key(self.log, sequence);
        let stored = state.get(&key);
        self.writes.insert(key, None);
        // No tenant writes to the other log.
        let Some(stored) = stored.filter(|_| self.log == AuditLog::Trips) else { return };
        let party = Record::decode(stored).party();
        self.writes.insert(kept_key(&party, sequence), Some(stored.clone()));
        let kept = self.kept.get_or_insert_with(|| Kept::read(state));
        if let Some(dropped) = kept.add(party, sequence) {
            self.writes.insert(dropped, None);
        }
    }

    /// The transaction and the entries that it appends. `None` if there is nothing to write.
    pub(super) fn finish(self) -> Option<(Transaction, Vec<AuditLogEntry>)> {
        if self.writes.is_empty() {
            return None;
        }
        let mut transaction = Transaction::default();
        for (key, value) in self.writes {
            transaction = match value {
                Some(value) => transaction.put(key, value),
                None => transaction.delete(key),
            };
        }
        // Pending requests alone do not conflict with the writes of other nodes.
        if !self.appended.is_empty() {
            let key = head_key(self.log);
            transaction = transaction.expect(&key, self.state.get(&key).cloned());
            transaction = transaction.put(key, self.head.encode_to_vec().into());
        }
        Some((transaction, self.appended))
    }
}

fn head_key(log: AuditLog) -> String {
    format!("{HEADS}{}", name(log))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metadata::Command;
    use crate::security::audit_chain::{verify, verify_kept};

    fn record(tenant: &str) -> Record {
        let entry = AuditLogEntry { actor: tenant.into(), ..Default::default() };
        Record { entry, tenant: tenant.into() }
    }

    fn write(state: &mut State, now_ms: u64, changes: &[Change]) {
        let mut draft = Draft::new(state, AuditLog::Trips);
        changes.iter().for_each(|change| draft.apply(change));
        draft.publish_abandoned(now_ms);
        if let Some((transaction, _)) = draft.finish() {
            state.index += 1;
            state.apply(state.index, Command::Transact(transaction)).unwrap();
        }
    }

    fn append(state: &mut State, tenant: &str, count: usize) {
        let changes = Vec::from_iter((0..count).map(|_| Change::Append(record(tenant))));
        changes.chunks(1_000).for_each(|batch| write(state, 0, batch));
    }

    fn actors(entries: &[AuditLogEntry]) -> Vec<&str> {
        entries.iter().map(|entry| entry.actor.as_str()).collect()
    }

    #[test]
    fn the_party_with_the_most_kept_entries_loses_its_oldest() {
        let mut state = State::default();
        append(&mut state, "b", 2);
        append(&mut state, "", 3_000);
        append(&mut state, "a", 10_000);
        let chain = entries(&state, AuditLog::Trips);
        assert_eq!((chain.len() as u64, verify(&chain)), (RETAINED_ENTRIES, Ok(())));
        let kept = kept_entries(&state, AuditLog::Trips);
        let count = |actor: &str| kept.iter().filter(|entry| entry.actor == actor).count();
        assert_eq!(["b", "", "a"].map(count), [2, 1_023, 1_023]);
        assert_eq!(kept[2].sequence, 3_002 - 1_022, "the newest entries of a party remain");
        assert_eq!(kept[MAX_KEPT - 1].sequence + 1, chain[0].sequence);
        assert_eq!(verify_kept(&kept, &chain), Ok(()));
    }

    #[test]
    fn the_failing_calls_of_a_credential_displace_only_their_own_entries() {
        let action = |actor: String, result: &str| {
            ["REQUESTED", result].map(|outcome| {
                let mut record = record("");
                record.entry.actor.clone_from(&actor);
                record.entry.outcome = outcome.into();
                Change::Append(record)
            })
        };
        let mut state = State::default();
        write(&mut state, 0, &action("certificate admin (1)".into(), "TRIP_NOT_FOUND"));
        write(&mut state, 0, &action("certificate edge (2)".into(), SUCCESS));
        // Each call comes with another renewal of the edge's certificate.
        let failure = |serial| action(format!("certificate edge ({serial})"), "TRIP_NOT_FOUND");
        let failures = Vec::from_iter((3..4_000).flat_map(failure));
        failures.chunks(1_000).for_each(|batch| write(&mut state, 0, batch));
        let kept = kept_entries(&state, AuditLog::Trips);
        assert_eq!(kept.len(), MAX_KEPT);
        assert_eq!(Vec::from_iter(kept[..3].iter().map(|entry| entry.sequence)), [1, 2, 4]);
        assert!(kept[3].sequence > 1_000);
    }

    #[test]
    fn a_pending_request_enters_the_chain_once_unless_it_is_withdrawn() {
        let mut state = State::default();
        let announce = |id, tenant| Change::Announce { id, request: record(tenant) };
        write(&mut state, 0, &[announce(1, "refused"), announce(2, "done"), announce(3, "slow")]);
        assert!(entries(&state, AuditLog::Trips).is_empty());
        let changes = [
            Change::Withdraw { id: 1 },
            Change::Publish { id: 2, result: Some(record("done")) },
            announce(4, "cancelled"),
            Change::Publish { id: 4, result: None },
        ];
        write(&mut state, ABANDONED_AFTER_MS, &changes);
        assert_eq!(actors(&entries(&state, AuditLog::Trips)), ["done", "done", "cancelled"]);

        write(&mut state, ABANDONED_AFTER_MS + 1, &[]);
        write(&mut state, 0, &[Change::Publish { id: 3, result: Some(record("late")) }]);
        let chain = entries(&state, AuditLog::Trips);
        assert_eq!(actors(&chain[3..]), ["slow", "late"]);
        assert_eq!((state.scan(PENDING).count(), verify(&chain)), (0, Ok(())));
    }
}
