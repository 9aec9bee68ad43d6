//! What the plan of a restore is given, apart from the trip and its changes.

use std::collections::BTreeSet;

use proto::ids::HoldId;

use super::seater::Prefer;
use crate::seat_map::model::ZoneMapping;

/// The operator's decisions, and what other trips say.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Choices {
    /// Who keeps a contested place.
    pub prefer: Prefer,
    /// The [parts](super::Ledger::revoked_parts) whose bundles were cancelled. They end, or stay ended.
    pub cancelled_bundles: BTreeSet<HoldId>,
    /// The parts for which the changes of another trip of their bundle are missing.
    pub uncertain_bundles: BTreeSet<HoldId>,
    /// The zone of the backup for a later zone. It replaces the reversal of the updates.
    pub zone_mapping: ZoneMapping,
    /// Whether the cluster was restored or recovered after the backup.
    pub is_earlier_history: bool,
    /// Whether the backup precedes cluster version 6, since which the feed marks cancelled bundles.
    pub is_before_version_6: bool,
}
