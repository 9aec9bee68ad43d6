//! Keeps transparent huge pages off while the process is small.
//!
//! The allocator asks for them, and they make holds about a tenth cheaper. But it also touches its
//! heap sparsely, so they triple the heap of an idle node, and a short command spends its time
//! zeroing them.

use std::time::Duration;

/// Resident memory from which a process uses them, or its growth after it has returned memory.
pub(super) const FROM_BYTES: u64 = 96 << 20;
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Huge pages are off until this is dropped. Child processes inherit that.
pub(crate) struct Suspended(());

impl Suspended {
    /// `None` if they are already off for this process, or cannot be turned off.
    pub(crate) fn begin() -> Option<Self> {
        switch_off(true).then(|| Self(()))
    }

    pub(crate) async fn until_large(self) {
        while node::memory::resident_bytes() < FROM_BYTES {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

impl Drop for Suspended {
    fn drop(&mut self) {
        switch_off(false);
    }
}

/// Returns whether that changed the setting.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "prctl is a C function")]
fn switch_off(is_off: bool) -> bool {
    // SAFETY: both operations take only integers, and affect only the size of later pages.
    let prctl = |operation, value: usize| unsafe {
        libc::prctl(operation, value, 0_usize, 0_usize, 0_usize)
    };
    (prctl(libc::PR_GET_THP_DISABLE, 0) != 0) != is_off
        && prctl(libc::PR_SET_THP_DISABLE, is_off.into()) == 0
}

#[cfg(not(target_os = "linux"))]
fn switch_off(_is_off: bool) -> bool {
    false
}
