//! Pages that were damaged when their snapshot was loaded.
//!
//! Such a page is read as an empty value, so even its offsets are unknown. They follow from its
//! neighbours. The page then lacks all its changes, and the [repair](super::repair) fetches them.

use std::ops::Range;

use prost::Message as _;

use super::gaps::Gap;
use super::record::PageHeader;
use super::writer::Feed;

/// A page has fewer changes, because each takes more than 16 bytes.
const MAX_PAGE_CHANGES: u64 = 4_096;

impl Feed {
    /// Gives the stand-ins their offsets, after all pages have been restored. The feed ends at
    /// `end_offset`, and no change is later than `now_ms`.
    pub(crate) fn place_stand_ins(&mut self, skipped: &[Gap], end_offset: u64, now_ms: u64) {
        let count = self.pages.pages().len();
        let mut first = 0;
        while first < count {
            let pages = self.pages.pages();
            let after = (first..count).find(|&index| pages[index].summary.end_offset > 0);
            let (end, latest_ms) = match after.map(|index| &pages[index].summary) {
                Some(next) => (next.first_offset, next.last_at_ms),
                None => (end_offset, now_ms),
            };
            let start = first.checked_sub(1).map(|index| pages[index].summary.end_offset);
            let stand_ins = first..after.unwrap_or(count);
            for (index, offsets) in
                stand_ins.clone().zip(divide(start, end, skipped, stand_ins.len()))
            {
                let header = PageHeader::unknown(offsets, latest_ms);
                let content = header.encode_length_delimited_to_vec();
                self.pages.replace(index, header, content.into());
            }
            first = stand_ins.end + 1;
        }
    }
}

/// Divides the offsets from `start` to `end` among `pages`, except the skipped ones. The first page
/// of a feed has no known start. It gets more offsets than it can have had.
fn divide(start: Option<u64>, end: u64, skipped: &[Gap], pages: usize) -> Vec<Range<u64>> {
    let mut runs = Vec::new();
    let mut next = start.unwrap_or(0);
    for gap in skipped.iter().filter(|gap| gap.start < end) {
        runs.push(next..gap.start);
        next = next.max(gap.end);
    }
    runs.push(next..end);
    runs.retain(|run| !run.is_empty());
    // No page spans a gap, so there are at most as many runs as pages.
    runs.drain(..runs.len().saturating_sub(pages));
    if start.is_none() {
        let most = pages as u64 * MAX_PAGE_CHANGES;
        runs.iter_mut().for_each(|run| run.start = run.start.max(run.end.saturating_sub(most)));
    }
    // The last page of each run may be short.
    let total: u64 = runs.iter().map(|run| run.end - run.start).sum();
    let size = total.div_ceil((pages + 1 - runs.len()) as u64).max(1);
    let mut ranges = Vec::new();
    for run in runs {
        let starts = run.clone().step_by(size as usize);
        ranges.extend(starts.map(|start| start..run.end.min(start + size)));
    }
    ranges.resize(pages, end..end);
    ranges
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stand_ins_cover_the_offsets_between_their_neighbours_and_no_skipped_one() {
        let skipped = [Gap { start: 20, end: 1 << 40 }];
        let far = |offset: u64| (1 << 40) + offset;
        assert_eq!(divide(Some(4), 10, &skipped, 2), [4..7, 7..10]);
        assert_eq!(divide(Some(4), far(5), &skipped, 2), [4..20, far(0)..far(5)]);
        assert_eq!(divide(Some(4), far(0), &skipped, 2), [4..12, 12..20]);
        assert_eq!(divide(Some(4), far(5), &skipped, 3), [4..15, 15..20, far(0)..far(5)]);
        assert_eq!(divide(Some(4), 5, &skipped, 2), [4..5, 5..5]);
        assert_eq!(divide(None, 10, &skipped, 2), [0..5, 5..10]);
        let first = [far(1_808)..far(5_904), far(5_904)..far(10_000)];
        assert_eq!(divide(None, far(10_000), &[], 2), first);
        assert_eq!(divide(Some(4), 4, &skipped, 0), []);
    }
}
