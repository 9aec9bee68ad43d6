//! Software prefetching.
//!
//! Prefetches target L2, because L1 has few fill buffers and the CPU drops requests when they are
//! full. A prefetched random line cost 8 ns with L2 and 25 to 40 ns with L1 (AMD EPYC, Zen 4).

/// Prefetches the first cache line of a value. Affects only timing.
#[inline]
pub(crate) fn fetch<T>(place: &T) {
    fetch_at(std::ptr::from_ref(place).cast());
}

/// Prefetches a slice element. The index may be past the end.
#[inline]
pub(crate) fn fetch_item<T>(list: &[T], at: usize) {
    if !list.is_empty() {
        fetch_at(list.as_ptr().wrapping_add(at).cast());
    }
}

/// Prefetches a whole value.
#[inline]
pub(crate) fn fetch_whole<T>(value: *const T) {
    fetch_first(value, size_of::<T>());
}

/// Prefetches the first `bytes` bytes of a value.
#[inline]
pub(crate) fn fetch_first<T>(value: *const T, bytes: usize) {
    let first: *const u8 = value.cast();
    for offset in (0..bytes).step_by(LINE_BYTES) {
        fetch_at(first.wrapping_add(offset));
    }
    // An unaligned value may span one more line.
    if align_of::<T>() < LINE_BYTES {
        fetch_at(first.wrapping_add(bytes - 1));
    }
}

/// Prefetches a slice that will be scanned, up to [`START_BYTES`].
#[inline]
pub(crate) fn fetch_start<T>(list: &[T]) {
    if !list.is_empty() {
        fetch_first(list.as_ptr(), size_of_val(list).min(START_BYTES));
    }
}

/// Prefetches two lines [`AHEAD_BYTES`] into `rest`, the unread part of a sequential scan. The
/// hardware prefetcher only does this when there is little other memory traffic.
#[inline]
pub(crate) fn fetch_to_read<T>(rest: &[T]) {
    if size_of_val(rest) > AHEAD_BYTES {
        fetch_ahead(rest.as_ptr().cast());
    }
}

/// Like [`fetch_to_read`], for appending. A store that misses the cache causes a stall when a later
/// store cannot be forwarded to a load.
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

/// The hardware prefetcher takes over for the rest of a scan.
const START_BYTES: usize = 1 << 10;

/// Cache line size.
pub(crate) const LINE_BYTES: usize = 64;

#[cfg(target_arch = "x86_64")]
#[inline]
#[expect(unsafe_code, reason = "prefetch intrinsic")]
fn fetch_at(place: *const u8) {
    use std::arch::x86_64::{_MM_HINT_T1, _mm_prefetch};
    // SAFETY: prefetching has no observable effect and accepts any address.
    unsafe { _mm_prefetch::<_MM_HINT_T1>(place.cast()) };
}

#[cfg(not(target_arch = "x86_64"))]
#[inline]
fn fetch_at(_place: *const u8) {}
