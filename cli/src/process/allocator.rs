//! The options and calls of mimalloc that decide which memory is resident.

#![expect(unsafe_code, reason = "the allocator is controlled by C functions")]

use std::ffi::c_long;
use std::hint::black_box;

use libmimalloc_sys::{
    mi_collect, mi_option_arena_purge_immediate_size, mi_option_arena_purge_min_size,
    mi_option_page_max_reclaim, mi_option_purge_delay, mi_option_set,
};
use rustix::param::page_size;

/// mimalloc keeps blocks of up to 10 KiB and of up to 80 KiB in separate regions. These are sizes
/// of each kind that fill its pages and are quick to allocate.
pub(super) const SMALL_BLOCK_BYTES: usize = 8 << 10;
pub(super) const MEDIUM_BLOCK_BYTES: usize = 64 << 10;

/// The size and alignment of such a region, which mimalloc calls a chunk.
const REGION_BYTES: usize = 32 << 20;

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

/// Allocates, touches and frees `bytes`, so that later blocks of that kind cause no page faults.
pub(super) fn prefault(bytes: usize, block_bytes: usize) {
    let blocks = (0..bytes / block_bytes).map(|_| touched(Vec::with_capacity(block_bytes)));
    drop(black_box(Vec::from_iter(blocks)));
}

/// Prefaults the next `bytes` that any thread allocates in blocks of this kind.
///
/// A region is filled from its lowest free address. But if two regions have room, threads prefer
/// different ones. So when the blocks cross into another region, that one gets all `bytes` too.
pub(super) fn prefault_ahead(bytes: usize, block_bytes: usize) {
    let blocks_per_region = bytes / block_bytes;
    // A fragmented heap has many regions with a little room.
    let max_blocks = 3 * blocks_per_region;
    let mut blocks = Vec::new();
    let mut region = 0;
    let mut blocks_in_region = 0;
    while blocks_in_region < blocks_per_region && blocks.len() < max_blocks {
        let block = touched(Vec::with_capacity(block_bytes));
        let its_region = block.as_ptr().addr() / REGION_BYTES;
        if its_region != region {
            region = its_region;
            blocks_in_region = 0;
        }
        blocks_in_region += 1;
        blocks.push(block);
    }
    drop(black_box(blocks));
}

/// Touches every page of the block's capacity.
pub(super) fn touched(mut block: Vec<u8>) -> Vec<u8> {
    for byte in block.spare_capacity_mut().iter_mut().step_by(page_size()) {
        byte.write(1);
    }
    black_box(block)
}

/// Returns all free pages to the OS. Other threads can allocate meanwhile.
pub(super) fn release_free_memory() {
    // SAFETY: any thread may call this at any time, and it frees nothing that is in use.
    unsafe { mi_collect(true) };
}
