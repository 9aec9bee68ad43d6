//! The state of the metadata group and the commands that change it.
//!
//! Every command is a conditional write. The rules run on the proposing node, so
//! replicas of different releases cannot disagree about an outcome.

use std::collections::BTreeMap;
use std::ops::Bound;

use bytes::Bytes;
use proto::pb::{ClusterMap, Member, Placement};

use super::ProposeError;

/// Limit on the keys and values together. The state is copied for each entry and is one snapshot
/// record.
const MAX_VALUE_BYTES: usize = 8 << 20;

/// Applied proposals that are recognized when they are retried.
const RECENT_PROPOSALS: usize = 1_024;

/// Everything that the metadata group stores.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct State {
    /// Index of the last applied entry.
    #[prost(uint64, tag = "1")]
    pub(crate) index: u64,
    #[prost(message, optional, tag = "2")]
    pub(crate) map: Option<ClusterMap>,
    /// The secret that authenticates control links. Empty until the cluster is adopted.
    #[prost(string, tag = "3")]
    pub(crate) cookie: String,
    /// Ids of the latest successful proposals, oldest first.
    #[prost(fixed64, repeated, tag = "4")]
    recent_proposals: Vec<u64>,
    /// Records of other components, each under its own key prefix.
    #[prost(btree_map = "string, bytes", tag = "5")]
    values: BTreeMap<String, Bytes>,
}

/// A log entry.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Entry {
    /// Random, and the same for each attempt.
    #[prost(fixed64, tag = "1")]
    pub(super) proposal: u64,
    #[prost(oneof = "Command", tags = "2, 3, 4")]
    pub(super) command: Option<Command>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
pub(crate) enum Command {
    #[prost(message, tag = "2")]
    Adopt(Adopt),
    #[prost(message, tag = "3")]
    ChangeMap(MapChange),
    #[prost(message, tag = "4")]
    Transact(Transaction),
}

/// Stores a whole map if its revision is higher than the stored one.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Adopt {
    #[prost(message, required, tag = "1")]
    pub(crate) map: ClusterMap,
    /// Used if the state has no cookie yet.
    #[prost(string, tag = "2")]
    pub(crate) cookie: String,
}

/// Produces the next revision of the map.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct MapChange {
    /// The revision that was changed, with its new settings and only the changed list elements.
    #[prost(message, required, tag = "1")]
    changed: ClusterMap,
}

impl MapChange {
    /// The change from `old` to `new`; `None` if they are equal.
    pub(super) fn between(old: &ClusterMap, mut new: ClusterMap) -> Option<Self> {
        if *old == new {
            return None;
        }
        new.members.retain(|member| !old.members.contains(member));
        new.placements.retain(|shard| old.placements.get(shard.shard as usize) != Some(shard));
        Some(Self { changed: new })
    }

    /// A change of nothing but the revision.
    pub(super) fn empty(old: &ClusterMap) -> Self {
        Self { changed: ClusterMap { members: Vec::new(), placements: Vec::new(), ..*old } }
    }

    fn apply(self, map: &mut ClusterMap) {
        let mut new = self.changed;
        new.revision += 1;
        new.members = merge(&map.members, new.members, |member: &Member| member.node_id);
        new.placements = merge(&map.placements, new.placements, |it: &Placement| it.shard.into());
        *map = new;
    }
}

fn merge<T: Clone>(old: &[T], changed: Vec<T>, key: fn(&T) -> u64) -> Vec<T> {
    let all = old.iter().cloned().chain(changed);
    all.map(|element| (key(&element), element)).collect::<BTreeMap<_, _>>().into_values().collect()
}

/// Writes to the key-value space that take effect together, if every expectation holds.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Transaction {
    #[prost(message, repeated, tag = "1")]
    expected: Vec<Pair>,
    #[prost(message, repeated, tag = "2")]
    pub(super) writes: Vec<Pair>,
}

/// A key with its value, or without one.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Pair {
    #[prost(string, tag = "1")]
    pub(super) key: String,
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub(super) value: Option<Bytes>,
}

impl Transaction {
    /// Requires `key` to have `value`, or to be absent.
    pub(crate) fn expect(mut self, key: impl Into<String>, value: Option<Bytes>) -> Self {
        self.expected.push(Pair { key: key.into(), value });
        self
    }

    pub(crate) fn put(mut self, key: impl Into<String>, value: Bytes) -> Self {
        self.writes.push(Pair { key: key.into(), value: Some(value) });
        self
    }

    pub(crate) fn delete(mut self, key: impl Into<String>) -> Self {
        self.writes.push(Pair { key: key.into(), value: None });
        self
    }
}

/// Whether a value has the type that belongs to its key. The state holds only such values, so a
/// reader never takes one that does not decode for an absent one.
pub(crate) type Decodes = fn(&str, &[u8]) -> bool;

fn check_value(key: &str, value: &[u8], decodes: Decodes) -> Result<(), String> {
    if decodes(key, value) {
        return Ok(());
    }
    Err(format!("the metadata record {key:?} cannot be decoded"))
}

impl Command {
    /// Names the first written value that does not decode.
    pub(crate) fn check_values(&self, decodes: Decodes) -> Result<(), String> {
        let Self::Transact(transaction) = self else { return Ok(()) };
        for Pair { key, value } in &transaction.writes {
            if let Some(value) = value {
                check_value(key, value, decodes)?;
            }
        }
        Ok(())
    }
}

impl State {
    /// Names the first value that does not decode.
    pub(crate) fn check_values(&self, decodes: Decodes) -> Result<(), String> {
        self.values.iter().try_for_each(|(key, value)| check_value(key, value, decodes))
    }

    /// Whether the cluster has taken the metadata group into use.
    pub(crate) fn is_adopted(&self) -> bool {
        self.map.is_some()
    }

    pub(crate) fn get(&self, key: &str) -> Option<&Bytes> {
        self.values.get(key)
    }

    /// The values whose keys start with `prefix`, in key order.
    pub(crate) fn scan<'a>(
        &'a self,
        prefix: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a Bytes)> {
        let from = self.values.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        from.map(|(key, value)| (key.as_str(), value))
            .take_while(move |(key, _)| key.starts_with(prefix))
    }

    /// Applies a command once. An error leaves the state unchanged.
    pub(crate) fn apply(&mut self, proposal: u64, command: Command) -> Result<(), ProposeError> {
        if self.recent_proposals.contains(&proposal) {
            return Ok(());
        }
        match command {
            Command::Adopt(adopt) => self.adopt(adopt)?,
            Command::ChangeMap(change) => {
                let map = self.map.as_mut().filter(|map| map.revision == change.changed.revision);
                change.apply(map.ok_or(ProposeError::Conflict)?);
            }
            Command::Transact(transaction) => self.transact(transaction)?,
        }
        if self.recent_proposals.len() >= RECENT_PROPOSALS {
            self.recent_proposals.remove(0);
        }
        self.recent_proposals.push(proposal);
        Ok(())
    }

    fn adopt(&mut self, Adopt { map, cookie }: Adopt) -> Result<(), ProposeError> {
        if self.map.as_ref().is_some_and(|stored| stored.revision >= map.revision) {
            return Err(ProposeError::Conflict);
        }
        self.map = Some(map);
        if self.cookie.is_empty() {
            self.cookie = cookie;
        }
        Ok(())
    }

    fn transact(&mut self, transaction: Transaction) -> Result<(), ProposeError> {
        if transaction.expected.iter().any(|pair| self.get(&pair.key) != pair.value.as_ref()) {
            return Err(ProposeError::Conflict);
        }
        let writes: BTreeMap<String, Option<Bytes>> =
            transaction.writes.into_iter().map(|pair| (pair.key, pair.value)).collect();
        let kept = self.values.iter().filter(|(key, _)| !writes.contains_key(*key));
        let written = writes.iter().filter_map(|(key, value)| Some((key, value.as_ref()?)));
        let bytes: usize = kept.chain(written).map(|(key, value)| key.len() + value.len()).sum();
        if bytes > MAX_VALUE_BYTES {
            let why =
                format!("the metadata would have {bytes} bytes; the limit is {MAX_VALUE_BYTES}");
            return Err(ProposeError::Invalid(why));
        }
        for (key, value) in writes {
            match value {
                Some(value) => self.values.insert(key, value),
                None => self.values.remove(&key),
            };
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::placement::map::tests::{active, cluster};

    #[test]
    fn a_change_applies_once_and_only_to_the_revision_it_was_made_for() {
        let mut state = State::default();
        let old = cluster(3);
        let adopt =
            |cookie: &str| Command::Adopt(Adopt { map: old.clone(), cookie: cookie.into() });
        state.apply(1, adopt("first")).unwrap();
        assert_eq!(state.apply(2, adopt("second")), Err(ProposeError::Conflict));

        let mut new = ClusterMap { paused: true, ..old.clone() };
        new.members.push(active(4));
        new.placements[5].target = vec![1, 2, 4];
        let change = MapChange::between(&old, new.clone()).unwrap();
        assert_eq!((change.changed.members.len(), change.changed.placements.len()), (1, 1));
        for (proposal, outcome) in [(3, Ok(())), (3, Ok(())), (4, Err(ProposeError::Conflict))] {
            assert_eq!(state.apply(proposal, Command::ChangeMap(change.clone())), outcome);
        }
        assert_eq!(state.map, Some(ClusterMap { revision: 2, ..new }));
        assert_eq!(state.cookie, "first");
    }

    #[test]
    fn an_empty_change_and_a_move_from_the_same_revision_exclude_each_other() {
        let old = cluster(3);
        let mut moved = old.clone();
        moved.placements[0].target = vec![1, 2, 4];
        let empty = (MapChange::empty(&old), &old);
        let start = (MapChange::between(&old, moved.clone()).unwrap(), &moved);
        for ((first, expected), (second, _)) in [(&empty, &start), (&start, &empty)] {
            let mut state = State { map: Some(old.clone()), ..State::default() };
            state.apply(1, Command::ChangeMap(first.clone())).unwrap();
            let late = state.apply(2, Command::ChangeMap(second.clone()));
            assert_eq!(late, Err(ProposeError::Conflict));
            assert_eq!(state.map, Some(ClusterMap { revision: 2, ..ClusterMap::clone(expected) }));
        }
    }

    #[test]
    fn a_transaction_takes_effect_entirely_or_not_at_all() {
        let mut state = State::default();
        let one = Bytes::from_static(b"1");
        let create = Transaction::default().expect("a/1", None).put("a/1", one.clone());
        let create = create.put("a/2", one.clone()).put("b", one.clone());
        state.apply(1, Command::Transact(create.clone())).unwrap();
        let again = Command::Transact(create.delete("b"));
        assert_eq!(state.apply(2, again), Err(ProposeError::Conflict));
        let huge = Transaction::default().delete("b").put("c", vec![0; MAX_VALUE_BYTES].into());
        assert!(matches!(state.apply(3, Command::Transact(huge)), Err(ProposeError::Invalid(_))));
        assert_eq!(state.get("b"), Some(&one));
        assert_eq!(Vec::from_iter(state.scan("a/").map(|(key, _)| key)), ["a/1", "a/2"]);
    }
}
