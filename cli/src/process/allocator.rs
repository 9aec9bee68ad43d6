//! The options and calls of mimalloc that decide when freed memory returns to the OS.

#![expect(unsafe_code, reason = "the allocator is controlled by C functions")]

use std::ffi::c_long;

use libmimalloc_sys::{
    mi_collect, mi_option_arena_purge_immediate_size, mi_option_arena_purge_min_size,
    mi_option_page_max_reclaim, mi_option_purge_delay, mi_option_set,
};

/// The delay before freed memory returns to the OS: thousands of years. With -1, mimalloc would not
/// even record which memory it could return.
const NEVER_MS: c_long = c_long::MAX >> 16;

/// The size from which a freed block skips that delay: more than any machine has.
const NEVER_KIB: c_long = c_long::MAX >> 16;

/// The smallest free range that returns to the OS: one slice of an arena.
const MIN_PURGE_KIB: c_long = 64;

/// A thread that frees a block takes over its page, unless it already owns this many pages of that
/// block size.
const MAX_RECLAIMED_PAGES: c_long = 8;

/// Keeps freed memory resident until [`release_free_memory`] is called.
pub(super) fn retain_freed_memory() {
    // SAFETY: this only sets integer options of the allocator.
    unsafe {
        mi_option_set(mi_option_purge_delay, NEVER_MS);
        mi_option_set(mi_option_arena_purge_immediate_size, NEVER_KIB);
    }
    // An earlier free has scheduled a purge, which would also return what is freed from now on.
    release_free_memory();
}

/// Lets any thread free a page by freeing its last block.
///
/// Shards move between threads. Only the owner of a page can find out that other threads have
/// emptied it, and an idle thread does not look.
pub(super) fn limit_owned_pages() {
    // SAFETY: this only sets an integer option of the allocator.
    unsafe { mi_option_set(mi_option_page_max_reclaim, MAX_RECLAIMED_PAGES) };
}

/// Lets parts of a huge page return to the OS.
///
/// By default only whole ones do. The few trips that stay in use would then keep nearly all.
pub(super) fn purge_small_ranges() {
    // SAFETY: this only sets an integer option of the allocator.
    unsafe { mi_option_set(mi_option_arena_purge_min_size, MIN_PURGE_KIB) };
}

/// Returns all free pages to the OS. Other threads can allocate meanwhile.
pub(super) fn release_free_memory() {
    // SAFETY: any thread may call this at any time, and it frees nothing that is in use.
    unsafe { mi_collect(true) };
}
