//! How a simulated process reports that it cannot go on.

use crate::devices::network::Incarnation;
use crate::world::World;

/// Reports a process's fatal errors.
#[derive(Clone)]
pub(super) struct Exits {
    pub(super) world: World,
    pub(super) node: u64,
    pub(super) life: Incarnation,
    pub(super) number: u64,
}

impl Exits {
    pub(super) fn tell(&self, why: &str) {
        if self.life.goes_on() {
            // If the queue is full, other errors are already pending.
            let _ = self.world.exits.try_send((self.node, self.number, why.to_owned()));
        }
    }
}
