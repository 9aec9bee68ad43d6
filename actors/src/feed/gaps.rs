//! The offsets that restores and unsafe recoveries have skipped. Lost changes had such offsets.

use super::FeedError;

#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct Gap {
    #[prost(uint64, tag = "1")]
    pub(super) start: u64,
    #[prost(uint64, tag = "2")]
    pub(super) end: u64,
}

/// One gap per history, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Gaps(pub(crate) Vec<Gap>);

impl Gaps {
    /// Moves an offset past the gaps that start at it. Its reader has seen no lost change.
    pub(super) fn pass(&self, offset: u64) -> u64 {
        self.0.iter().fold(offset, |at, gap| if at == gap.start { gap.end } else { at })
    }

    /// Where a reader at `offset` continues.
    pub(super) fn resolve(&self, offset: u64) -> Result<u64, FeedError> {
        match self.0.iter().find(|gap| gap.start < offset && offset < gap.end) {
            Some(gap) => Err(FeedError::LostHistory { next_offset: self.pass(gap.end) }),
            None => Ok(self.pass(offset)),
        }
    }

    /// Drops the gaps that end after `offset`.
    pub(crate) fn forget_after(&mut self, offset: u64) {
        self.0.retain(|gap| gap.end <= offset);
    }

    /// The number of skipped offsets from `offset` on.
    pub(super) fn after(&self, offset: u64) -> u64 {
        self.0.iter().map(|gap| gap.end.saturating_sub(gap.start.max(offset))).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_reader_of_lost_changes_is_refused() {
        let gaps = Gaps(vec![Gap { start: 5, end: 100 }, Gap { start: 100, end: 200 }]);
        assert_eq!([4, 5, 100, 201].map(|at| gaps.resolve(at)), [4, 200, 200, 201].map(Ok));
        for lost in [6, 99, 101] {
            assert_eq!(gaps.resolve(lost), Err(FeedError::LostHistory { next_offset: 200 }));
        }
        assert_eq!([0, 100, 200].map(|at| gaps.after(at)), [195, 100, 0]);
    }
}
