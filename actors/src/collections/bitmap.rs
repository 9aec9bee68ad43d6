//! A fixed-size set of bits.

use std::ops::Range;

/// Bits per word.
pub(crate) const WORD: usize = u64::BITS as usize;

#[derive(Clone, Debug)]
pub(crate) struct Bitmap(Vec<u64>);

impl Bitmap {
    /// One bit per item.
    pub(crate) fn of<T>(items: &[T], is_set: impl Fn(&T) -> bool) -> Self {
        let word =
            |items: &[T]| items.iter().rfold(0, |word, one| word << 1 | u64::from(is_set(one)));
        Self(items.chunks(WORD).map(word).collect())
    }

    pub(crate) fn clear(&mut self, bit: usize) {
        self.0[bit / WORD] &= !(1 << (bit % WORD));
    }

    pub(crate) fn intersect(&mut self, other: &Self) {
        self.0.iter_mut().zip(&other.0).for_each(|(own, other)| *own &= other);
    }

    /// Keeps the bits at which `len` consecutive set bits begin.
    pub(crate) fn keep_run_starts(&mut self, len: usize) {
        let mut covered = 1;
        while covered < len {
            let shift = covered.min(len - covered).min(WORD - 1);
            let mut next = 0;
            for word in self.0.iter_mut().rev() {
                let shifted = *word >> shift | next << (WORD - shift);
                next = *word;
                *word &= shifted;
            }
            covered += shift;
        }
    }

    /// The number of set bits in a range of words.
    pub(crate) fn count(&self, words: Range<usize>) -> u32 {
        self.0[words].iter().map(|word| word.count_ones()).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_are_found_across_words() {
        let bits: Vec<_> = (0..5 * WORD).map(|bit| ![3, 5, 70, 250].contains(&bit)).collect();
        for len in 1..200 {
            let mut bitmap = Bitmap::of(&bits, |&bit| bit);
            bitmap.keep_run_starts(len);
            let runs = bits.windows(len).filter(|run| !run.contains(&false)).count();
            assert_eq!(bitmap.count(0..5) as usize, runs, "{len}");
        }
    }
}
