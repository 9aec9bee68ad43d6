//! The verified entries of one group from any number of logs, and the sequences that they form.
//!
//! An entry has the same predecessor in every log that holds it (Raft's log matching property).
//! That predecessor is known if one log has both without a gap, or if one leader wrote both. Pieces
//! of different logs can therefore be joined.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::log::codec;
use crate::log::store::slot;
use crate::types::{LeaderId, LogId};
use crate::wal::Op;

#[derive(Default)]
pub(super) struct Entries {
    all: BTreeMap<(u64, LeaderId), Stored>,
    /// The log that is being read, since its last gap.
    current: BTreeMap<u64, LogId>,
}

struct Stored {
    data: Bytes,
    /// The predecessor, if a log has shown it.
    after: Option<LogId>,
}

impl Entries {
    /// Takes the next operation of the log that is being read.
    pub(super) fn add(&mut self, op: &Op) {
        match op {
            Op::Entry { index, data } => {
                let Ok(id) = codec::decode_entry(*index, data).map(|it| it.log_id) else { return };
                self.current.split_off(index);
                let after = index.checked_sub(1).and_then(|it| self.current.get(&it)).copied();
                let new = || Stored { data: data.clone(), after };
                let stored = self.all.entry((*index, id.leader_id)).or_insert_with(new);
                stored.after = stored.after.or(after);
                self.current.insert(*index, id);
            }
            Op::TruncateFrom { index } => drop(self.current.split_off(index)),
            Op::Meta { slot: slot::PURGED, data } => {
                let Ok(purged) = codec::decode_log_id(data) else { return };
                self.current.insert(purged.index, purged);
                // The first kept entry may be older than the purge, and the first of its segment.
                let next = self.current.get(&(purged.index + 1));
                if let Some(next) = next.and_then(|id| self.all.get_mut(&(id.index, id.leader_id)))
                {
                    next.after = next.after.or(Some(purged));
                }
            }
            Op::Meta { .. } | Op::PurgeTo { .. } => {}
        }
    }

    /// Notes that the next operation does not follow the previous one.
    pub(super) fn interrupt(&mut self) {
        self.current.clear();
    }

    pub(super) fn highest_index(&self) -> Option<u64> {
        self.all.last_key_value().map(|((index, _), _)| *index)
    }

    pub(super) fn data(&self, id: LogId) -> &Bytes {
        &self.all[&(id.index, id.leader_id)].data
    }

    /// The entries that follow `start`, or begin the log. Of several sequences it picks the one
    /// with the newest end, as an election would.
    pub(super) fn sequence(&self, start: Option<LogId>) -> Vec<LogId> {
        let first = start.map_or(0, |id| id.index + 1);
        let mut reached = BTreeSet::from([start]);
        let mut before = BTreeMap::new();
        for (&(index, leader), stored) in self.all.iter().filter(|((index, _), _)| *index >= first)
        {
            let same_leader = index.checked_sub(1).map(|index| LogId::new(leader, index));
            let id = LogId::new(leader, index);
            let after = stored.after.or(same_leader);
            if reached.contains(&after) {
                reached.insert(Some(id));
                before.insert(id, after);
            }
        }
        let last = before.last_key_value().map(|(id, _)| *id);
        let back = |id: &LogId| before[id].filter(|id| before.contains_key(id));
        let mut sequence = Vec::from_iter(std::iter::successors(last, back));
        sequence.reverse();
        sequence
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Entry, EntryPayload, log_id};

    /// Reads one gapless piece of a log, given as terms from `first` on.
    fn read(entries: &mut Entries, first: u64, terms: &[u64]) {
        for (index, &term) in (first..).zip(terms) {
            let entry = Entry { log_id: log_id(term, 1, index), payload: EntryPayload::Blank };
            entries.add(&Op::Entry { index, data: codec::encode_entry(&entry) });
        }
        entries.interrupt();
    }

    fn terms(entries: &Entries, start: Option<LogId>) -> Vec<u64> {
        entries.sequence(start).iter().map(|id| id.leader_id.term).collect()
    }

    #[test]
    fn a_purge_names_the_predecessor_of_an_entry_that_was_written_before_it() {
        let mut entries = Entries::default();
        let purged = log_id(1, 1, 3);
        let entry = Entry { log_id: log_id(2, 1, 4), payload: EntryPayload::Blank };
        entries.add(&Op::Entry { index: 4, data: codec::encode_entry(&entry) });
        entries.add(&Op::Meta { slot: slot::PURGED, data: codec::encode_log_id(purged) });
        assert_eq!(terms(&entries, Some(purged)), [2]);
    }

    #[test]
    fn pieces_are_joined_only_where_the_predecessor_is_known() {
        let mut entries = Entries::default();
        read(&mut entries, 0, &[0, 1, 1, 1]);
        read(&mut entries, 4, &[2, 2]);
        assert_eq!(terms(&entries, None), [0, 1, 1, 1], "term 2 may have replaced entry 3");
        read(&mut entries, 2, &[1, 2]);
        assert_eq!(terms(&entries, None), [0, 1, 1, 2, 2, 2]);
        assert_eq!(terms(&entries, Some(log_id(2, 1, 4))), [2]);
        assert_eq!(terms(&entries, Some(log_id(3, 1, 4))), [0; 0]);
    }
}
