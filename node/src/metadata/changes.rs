//! Records when each value was written, so that a restore to a time can tell which of the changes
//! between two archived copies to include.

use std::collections::BTreeMap;
use std::io;

use bytes::Bytes;
use prost::Message as _;
use xxhash_rust::xxh3::Xxh3;

use super::{State, Transaction};

/// Precedes the key of a value to form that of its time. By itself, it has the last deletion.
const TIME_PREFIX: &str = "written/";

/// Keys that change all the time, and are archived only together with others.
const UNTRACKED: [&str; 6] = [TIME_PREFIX, "audit/", "backup/", "seed/", "share/", "stop/"];

fn is_tracked(key: &str) -> bool {
    !UNTRACKED.iter().any(|prefix| key.starts_with(prefix))
}

fn time_key(key: &str) -> String {
    format!("{TIME_PREFIX}{key}")
}

impl Transaction {
    /// Adds the time of its writes.
    pub(super) fn at(mut self, now_ms: u64) -> Self {
        let time = Bytes::from(now_ms.encode_to_vec());
        for write in self.writes.clone().iter().filter(|it| is_tracked(&it.key)) {
            self = match write.value {
                Some(_) => self.put(time_key(&write.key), time.clone()),
                None => self.delete(time_key(&write.key)).put(TIME_PREFIX, time.clone()),
            };
        }
        self
    }
}

impl State {
    /// Changes whenever a tracked value is written.
    pub(crate) fn digest(&self) -> u64 {
        let mut digest = Xxh3::new();
        let is_included = |key: &str| is_tracked(key) || key.starts_with(TIME_PREFIX);
        for (key, value) in self.scan("").filter(|(key, _)| is_included(key)) {
            digest.update(key.as_bytes());
            digest.update(value);
        }
        digest.digest()
    }
}

/// The exported metadata at `time_ms`, from an export before that time and one after it. Also
/// returns whether the later one has further changes.
///
/// # Errors
/// If an export is malformed.
pub fn metadata_at(before: &[u8], after: &[u8], time_ms: u64) -> io::Result<(Vec<u8>, bool)> {
    let mut values = decode(before)?;
    let later = decode(after)?;
    let mut times = BTreeMap::new();
    for (key, value) in &later {
        let Some(of_key) = key.strip_prefix(TIME_PREFIX) else { continue };
        let named = |error| io::Error::other(format!("the metadata record {key:?}: {error}"));
        times.insert(of_key, u64::decode(&value[..]).map_err(named)?);
    }
    let is_due = |key: &str| times.get(key).is_some_and(|&written_ms| written_ms <= time_ms);
    if is_due("") {
        values.retain(|key, _| !is_tracked(key) || later.contains_key(key));
    }
    for (key, value) in later.iter().filter(|(key, _)| is_due(key)) {
        values.insert(key.clone(), value.clone());
    }
    let mut keys = values.keys().chain(later.keys()).filter(|key| is_tracked(key));
    let has_more = keys.any(|key| values.get(key) != later.get(key));
    let all = values.into_iter().fold(Transaction::default(), |all, (key, it)| all.put(key, it));
    Ok((all.encode_to_vec(), has_more))
}

fn decode(exported: &[u8]) -> io::Result<BTreeMap<String, Bytes>> {
    let writes = Transaction::decode(exported)?.writes.into_iter();
    Ok(writes.filter_map(|write| Some((write.key, write.value?))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_between_two_exports_counts_from_its_own_time() {
        let put = |key, ms| Transaction::default().put(key, "v".into()).at(ms).encode_to_vec();
        let deletion = Transaction::default().delete("old").at(30).encode_to_vec();
        let before = put("old", 1);
        let after = [put("a", 10), put("b", 20), deletion].concat();
        for (time_ms, expected) in [(9, "old"), (10, "a old"), (29, "a b old"), (30, "a b")] {
            let (exported, has_more) = metadata_at(&before, &after, time_ms).unwrap();
            let keys = decode(&exported).unwrap().into_keys().filter(|key| is_tracked(key));
            assert_eq!((&*Vec::from_iter(keys).join(" "), has_more), (expected, time_ms < 30));
        }
    }
}
