//! The changes of one trip, as the plan of a restore needs them.

use super::definition::Definition;
use super::record::FeedChange;
use crate::seat_map::restore::TripChanges;
use crate::seat_map::{ChangeKind, NewDefinition, Open, Renaming, TripChange};

/// Encodes changes for [`TripChanges::add`].
#[doc(hidden)]
pub fn export_changes(changes: impl IntoIterator<Item = FeedChange>) -> Vec<u8> {
    TripChanges::encode(changes.into_iter().map(|one| TripChange {
        definition: one.definition.map(|new| Box::new(definition(*new, one.change.kind))),
        note: *one.owner.and_then(|owner| owner.note).unwrap_or_default(),
        change: one.change,
        names: one.names,
        options: one.options,
        history: one.history,
    }))
}

fn definition(new: Definition, kind: ChangeKind) -> NewDefinition {
    let Definition { open, policy, details, channels, classes, restored_from, .. } = new;
    let Open { title, stops, layout, rules } = open;
    let layout = (new.is_layout_replaced || kind == ChangeKind::Opened).then_some(layout);
    let mapping = Renaming { stops: new.stop_mapping, zones: new.zone_mapping };
    NewDefinition {
        title,
        stops,
        rules,
        layout,
        policy,
        details,
        channels,
        classes,
        restored_from,
        mapping,
    }
}
