//! Fetching memory ahead.
//!
//! Into the second-level cache, not the first: that one has few places for what is on its way, and the processor
//! drops requests that find none. Of many random lines that were fetched ahead of a look at them, each cost
//! 8 ns then instead of 25 to 40 (AMD EPYC, Zen 4).

/// Asks for the cache line at a place, and does not wait for it. Nothing depends on it but the time that the
/// next look at that place takes.
#[inline]
pub(crate) fn fetch<T>(place: &T) {
    fetch_at(std::ptr::from_ref(place).cast());
}

/// As [`fetch`], for an item of a list, or the place where the next one will be.
#[inline]
pub(crate) fn fetch_item<T>(list: &[T], at: usize) {
    if !list.is_empty() {
        fetch_at(list.as_ptr().wrapping_add(at).cast());
    }
}

/// As [`fetch`], for all lines of a value.
#[inline]
pub(crate) fn fetch_whole<T>(value: *const T) {
    fetch_first(value, size_of::<T>());
}

/// As [`fetch`], for the lines of so many bytes at the beginning of a value.
#[inline]
pub(crate) fn fetch_first<T>(value: *const T, bytes: usize) {
    let first: *const u8 = value.cast();
    for offset in (0..bytes).step_by(LINE_BYTES) {
        fetch_at(first.wrapping_add(offset));
    }
    // What begins within a line may end in one more.
    if align_of::<T>() < LINE_BYTES {
        fetch_at(first.wrapping_add(bytes - 1));
    }
}

/// For who reads a list in its order: asks for what it will have read [`AHEAD_BYTES`] later. `rest` has yet to be read, and a
/// step takes up to two lines. A processor does that by itself only while little else is fetched.
#[inline]
pub(crate) fn fetch_to_read<T>(rest: &[T]) {
    if size_of_val(rest) > AHEAD_BYTES {
        fetch_ahead(rest.as_ptr().cast());
    }
}

/// As [`fetch_to_read`], for who appends to a list. Nothing waits for a write to memory that is far away, until something
/// that was written after it is read in other pieces.
#[inline]
pub(crate) fn fetch_to_write<T>(list: &Vec<T>) {
    if (list.capacity() - list.len()) * size_of::<T>() > AHEAD_BYTES {
        fetch_ahead(list.as_ptr_range().end.cast());
    }
}

#[inline]
fn fetch_ahead(place: *const u8) {
    fetch_at(place.wrapping_add(AHEAD_BYTES));
    fetch_at(place.wrapping_add(AHEAD_BYTES + LINE_BYTES));
}

/// Prefetch distance for sequential reads and writes.
const AHEAD_BYTES: usize = 3 << 10;

/// Bytes of a cache line on the machines that there are.
pub(crate) const LINE_BYTES: usize = 64;

#[cfg(target_arch = "x86_64")]
#[inline]
#[expect(unsafe_code, reason = "an instruction that takes an address")]
fn fetch_at(place: *const u8) {
    use std::arch::x86_64::{_MM_HINT_T1, _mm_prefetch};
    // SAFETY: the instruction reads and writes nothing that a program sees, and takes any address.
    unsafe { _mm_prefetch::<_MM_HINT_T1>(place.cast()) };
}

#[cfg(not(target_arch = "x86_64"))]
#[inline]
fn fetch_at(_place: *const u8) {}
