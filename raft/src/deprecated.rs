//! Aliases for renamed exports, re-exported at their original paths.

use std::collections::BTreeMap;

use crate::runtime::RuntimeRng;
use crate::{Machine, Replica, Stopped, snapshot, wal};

/// Former name of [`wal::QUARANTINED`].
#[deprecated(note = "use `wal::QUARANTINED`")]
pub const PUT_ASIDE: &str = wal::QUARANTINED;

/// Former name of [`snapshot::QUARANTINED`].
#[deprecated(note = "use `snapshot::QUARANTINED`")]
pub const MOVED_ASIDE: &str = snapshot::QUARANTINED;

/// Former name of the type [`RuntimeRng`].
#[deprecated(note = "use `RuntimeRng`")]
pub type Chance = RuntimeRng;

/// Former name of the value [`RuntimeRng`].
#[deprecated(note = "use `RuntimeRng`")]
#[allow(non_upper_case_globals)]
pub const Chance: RuntimeRng = RuntimeRng;

impl<M: Machine> Replica<M> {
    /// Former name of [`Replica::initialize`].
    #[deprecated(note = "use `initialize`")]
    pub async fn found(&self, voters: BTreeMap<u64, String>) -> Result<(), Stopped> {
        self.initialize(voters).await
    }

    /// Former name of [`Replica::transfer_leadership`].
    #[deprecated(note = "use `transfer_leadership`")]
    pub async fn hand_over(&self, to: u64) -> Result<(), Stopped> {
        self.transfer_leadership(to).await
    }

    /// Former name of [`Replica::has_live_leader`].
    #[deprecated(note = "use `has_live_leader`")]
    #[must_use]
    pub fn is_led(&self) -> bool {
        self.has_live_leader()
    }
}
