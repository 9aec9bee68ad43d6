//! Which commands must wait for the newest cluster version.

use super::borrowed::BodyRef;
use super::gate;
use super::manage::Manage;
use super::version::ClusterVersion;

impl BodyRef<'_> {
    /// The lowest cluster version at which the command may be logged. A command or field that the
    /// previous release cannot apply must return [`ClusterVersion::LATEST`] here.
    #[inline]
    pub(crate) fn min_version(&self) -> ClusterVersion {
        match self.manage() {
            Some(Manage::Update(update)) => update.min_version(),
            Some(Manage::Load(_)) => gate::LOADED_BOOKINGS,
            _ if self.layout_file().is_some() => gate::LAYOUT_FILES,
            _ => ClusterVersion::OLDEST_LIVE,
        }
    }
}
