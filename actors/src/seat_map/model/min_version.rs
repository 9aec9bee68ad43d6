//! The cluster version that a command needs: that of its row, or a later one for newer fields.

use super::borrowed::{BodyRef, OpRef};
use super::command::CommandBody;
use super::gate;
use super::manage::{Manage, Update};
use super::opening::Opening;
use super::version::ClusterVersion;

impl CommandBody {
    /// The lowest cluster version at which the command may be logged.
    pub fn min_version(&self) -> ClusterVersion {
        self.borrowed().min_version()
    }
}

impl BodyRef<'_> {
    pub(crate) fn min_version(&self) -> ClusterVersion {
        let fields = match &self.op {
            OpRef::Manage(manage) if manage.needs_progress() => gate::TRIP_PROGRESS,
            _ if self.conditions().if_names != 0 => gate::NAMES_ID,
            _ if self.joins_with_names_id() => gate::NAMES_ID,
            _ if self.needs_bundle_links() => gate::BUNDLE_LINKS,
            OpRef::Open(open) => of_opening(Opening::plain(open)),
            OpRef::Manage(manage) => of_manage(manage),
            OpRef::Batch(commands) => {
                commands.iter().map(|command| command.body.min_version()).max().unwrap_or_default()
            }
            _ if self.is_plain() => ClusterVersion::V1,
            OpRef::Swap(_) => gate::SWAP_RULES,
            _ if self.conditions.is_none() => self.options.min_version(),
            _ => self.options.min_version().max(gate::CONDITIONS),
        };
        fields.max(ClusterVersion::of(self.kind()))
    }
}

fn of_opening(Opening { open, policy, details }: Opening<'_>) -> ClusterVersion {
    if details.is_some() {
        gate::STOP_DETAILS
    } else if open.layout.has_units_or_geometry() || policy.has_selection_rules() {
        gate::GEOMETRY.max(gate::SELECTION_RULES)
    } else if open.layout.is_ranked() {
        gate::RANKED_SEATING
    } else {
        ClusterVersion::V1
    }
}

fn of_manage(manage: &Manage) -> ClusterVersion {
    if let Some(opening) = manage.opening() {
        return of_opening(opening).max(gate::TRIP_POLICY);
    }
    match manage {
        Manage::SetClass(update) if update.closed.is_some() => gate::CLOSED_CLASSES,
        Manage::Update(update) if update.may_omit_selection_rules => gate::KEPT_SELECTION_RULES,
        Manage::Update(update) if update.keep_seats.is_some() => gate::SEAT_IDENTITY,
        Manage::Update(update) if update.needs_plans() => gate::UPDATE_PLANS,
        Manage::Restore(step) if step.has_mapping() => gate::RESTORE_MAPPING,
        Manage::CancelTripIf(_) => gate::CONDITIONS,
        Manage::JoinWaitlist(join) if !join.conditions.is_empty() => gate::CONDITIONS,
        Manage::JoinWaitlist(join)
            if join.options.borrowed().min_version() == ClusterVersion::V4 =>
        {
            ClusterVersion::V4
        }
        _ => ClusterVersion::V1,
    }
}

impl Manage {
    fn needs_progress(&self) -> bool {
        match self {
            Self::Update(update) => update.needs_progress(),
            Self::CancelNotDeparted(_) => true,
            Self::Restore(step) => step.needs_progress(),
            _ => false,
        }
    }
}

impl Update {
    /// Whether it sets a field that came with [`gate::TRIP_PROGRESS`].
    pub(crate) fn needs_progress(&self) -> bool {
        self.departed_stops.is_some() || self.keep_past_departures || self.shorten_rides
    }

    /// Whether it sets a field that came with [`gate::UPDATE_PLANS`].
    pub(crate) fn needs_plans(&self) -> bool {
        !self.stop_details.is_empty()
            || self.source_key.is_some()
            || !self.zone_mapping.is_empty()
            || self.if_plan.is_some()
            || self.layout.as_ref().is_some_and(|layout| layout.has_units_or_geometry())
            || self.rules.as_ref().is_some_and(|(_, policy)| policy.has_selection_rules())
    }
}
