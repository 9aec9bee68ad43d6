//! A multimap from keys to labels, with four bytes for each entry.
//!
//! Each 1,024 labels have 1,024 buckets of their own. The low ten bits of a key select the bucket.
//! The entry is the key with the low ten bits of the label in their place.

use crate::seat_map::SearchKey;

/// The labels that share buckets, and the number of those buckets.
const GROUP: usize = 1 << 10;
const LOW_BITS: u32 = GROUP as u32 - 1;

/// A full bucket is searched for duplicates if it has this many times the mean size.
const LARGE_BUCKET_FACTOR: usize = 4;

/// Smaller buckets never are.
const MIN_LARGE_BUCKET: usize = 64;

#[derive(Default)]
pub(super) struct Table {
    /// The entries of a bucket have no order, and can repeat.
    buckets: Vec<Vec<u32>>,
    len: usize,
}

impl Table {
    /// The number of entries.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn bucket_count(&self) -> usize {
        self.buckets.len()
    }

    #[inline]
    pub(super) fn insert(&mut self, key: SearchKey, label: u32) {
        let first = (label & !LOW_BITS) as usize;
        if self.buckets.len() <= first {
            self.buckets.resize_with(first + GROUP, Vec::new);
        }
        let at = first + (key.0 & LOW_BITS) as usize;
        if self.buckets[at].len() == self.buckets[at].capacity() {
            self.make_room(at);
        }
        self.buckets[at].push((key.0 & !LOW_BITS) | (label & LOW_BITS));
        self.len += 1;
    }

    /// Calls `found` with each label of the key, at least once.
    pub(super) fn find(&self, key: SearchKey, mut found: impl FnMut(u32)) {
        for at in ((key.0 & LOW_BITS) as usize..self.buckets.len()).step_by(GROUP) {
            for &entry in &self.buckets[at] {
                if entry & !LOW_BITS == key.0 & !LOW_BITS {
                    found(label_of(at, entry));
                }
            }
        }
    }

    /// Removes the entries of unwanted labels from one bucket. Returns how many it has visited.
    pub(super) fn retain(&mut self, at: usize, is_wanted: impl Fn(u32) -> bool) -> usize {
        let bucket = &mut self.buckets[at];
        let visited = bucket.len();
        bucket.retain(|&entry| is_wanted(label_of(at, entry)));
        self.len -= visited - bucket.len();
        // An allocator need not move a block that shrinks by less than half, so this copies it.
        let capacity = if bucket.is_empty() { 0 } else { capacity_for(bucket.len()) };
        if capacity < bucket.capacity() {
            let mut smaller = Vec::with_capacity(capacity);
            smaller.extend_from_slice(bucket);
            *bucket = smaller;
        }
        visited
    }

    #[cold]
    fn make_room(&mut self, at: usize) {
        let mean = self.len / self.buckets.len();
        let bucket = &mut self.buckets[at];
        // A reseller's buyer id comes again with each sale, and always to the same bucket.
        if bucket.len() >= MIN_LARGE_BUCKET.max(LARGE_BUCKET_FACTOR * mean) {
            let before = bucket.len();
            // Most of it is still in order from the last time, which the stable sort makes use of.
            bucket.sort();
            bucket.dedup();
            self.len -= before - bucket.len();
        }
        bucket.reserve_exact(capacity_for(bucket.len()) - bucket.len());
    }

    #[cfg(test)]
    pub(super) fn heap_bytes(&self) -> usize {
        let entries: usize = self.buckets.iter().map(Vec::capacity).sum();
        entries * size_of::<u32>() + self.buckets.capacity() * size_of::<Vec<u32>>()
    }
}

#[inline]
fn label_of(bucket: usize, entry: u32) -> u32 {
    (bucket as u32 & !LOW_BITS) | (entry & LOW_BITS)
}

/// Room for at least an eighth more. Like the allocator's size classes, the results are a quarter
/// of a power of two apart. Doubling would waste a third of the index on average.
fn capacity_for(len: usize) -> usize {
    let step = ((len + 1).next_power_of_two() / 8).max(4);
    (len + len / 8 + 1).next_multiple_of(step)
}
