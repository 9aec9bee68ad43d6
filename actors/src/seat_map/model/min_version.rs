//! Which commands must wait for the newest cluster version.

use super::borrowed::{BodyRef, OpRef};
use super::gate;
use super::manage::Manage;
use super::version::ClusterVersion;

impl BodyRef<'_> {
    /// The lowest cluster version at which the command may be logged. A command or field that the
    /// previous release cannot apply must return [`ClusterVersion::LATEST`] here.
    #[inline]
    pub(crate) fn min_version(&self) -> ClusterVersion {
        if self.has_revision() {
            return gate::BOOKING_REVISIONS;
        }
        if self.options.exchange.is_some() {
            return gate::EXCHANGES;
        }
        if self.manage().is_some_and(Manage::opens_suspended) {
            return gate::SUSPENSIONS;
        }
        match self.manage() {
            Some(Manage::PauseSales(_)) => gate::EXCHANGES,
            Some(Manage::CancelTripWith(_)) => gate::DISPLACEMENT,
            Some(Manage::Update(update)) => update.min_version(),
            Some(Manage::Restore(step)) => step.min_version(),
            Some(Manage::Load(_)) => gate::LOADED_BOOKINGS,
            _ if self.layout_file().is_some() => gate::LAYOUT_FILES,
            _ => ClusterVersion::OLDEST_LIVE,
        }
    }

    #[inline]
    fn has_revision(&self) -> bool {
        match &self.op {
            OpRef::Batch(commands) => commands.iter().any(|command| command.body.has_revision()),
            _ => self.conditions().if_revision != 0,
        }
    }
}
