//! Restores the trip from its last backup, in half of the cases after deleting it.

use std::collections::BTreeMap;

use proto::ids::HoldId;
use seatgrid_actors::seat_map::restore::{Choices, ItemAction};
use seatgrid_actors::seat_map::*;

use super::world::{World, code, unconfirmed};

/// What a booking must keep of its exchanges, and what a coordinator needs to recognise it.
#[derive(Debug, PartialEq)]
struct Links {
    exchange: Box<Exchange>,
    bundle: Option<(String, u64, Option<BundleLinks>)>,
}

impl World {
    pub(super) fn restore(&mut self) {
        let delete = CommandBody::from(Manage::Delete { archive: false, force: true });
        if self.has_pinned_part() {
            let begin = self.rig.new_run().begin(self.rig.map());
            assert_eq!(code(&self.rig.send(&begin)), "PINNED");
            assert_eq!(self.rig.run(delete), "PINNED");
            return self.note("restore: refused while pinned", true);
        }
        let linked = self.links();
        let in_progress = Vec::from_iter(unconfirmed(self.rig.map()).iter().map(|it| it.hold.id));
        let deletes = self.rig.map().is_cancelled() || self.dice.one_in(2);
        if deletes {
            self.rig.ok(delete);
            self.accepted.clear();
            self.pauses.clear();
        }
        let choices = Choices::default();
        let dry_run = self.rig.plan_with_mapping(&self.backup, &choices);
        let (plan, steps) = self.rig.begin(&self.backup, &choices);
        assert_eq!(plan.id, dry_run.id, "the operator's consent still applies");
        steps.iter().for_each(|step| drop(self.rig.send(step).unwrap()));
        self.check_state();

        assert!(unconfirmed(self.rig.map()).is_empty());
        assert!(plan.items.iter().all(|item| !in_progress.contains(&item.id)));
        self.note("restore: releases a part", !deletes && !in_progress.is_empty());
        let restored = self.links();
        for (id, links) in &linked {
            let Some(is) = restored.get(id) else {
                let item = plan.items.iter().find(|item| item.id == *id).unwrap();
                assert!(item.is_loss && item.is_conflict, "{item:?}");
                continue;
            };
            assert_eq!(is, links, "{id}");
            let has_returned =
                plan.items.iter().any(|it| it.id == *id && it.action == ItemAction::Returns);
            let is_new = self.backup.view().hold(*id).is_none() && links.bundle.is_some();
            self.note("restore: returns a new booking", has_returned && is_new);
            let is_rest = links.exchange.successor.is_some();
            self.note("restore: returns the rest of an old booking", has_returned && is_rest);
        }
        if deletes {
            self.parts.clear();
        }
    }

    fn links(&self) -> BTreeMap<HoldId, Links> {
        let sold = self.bookings.iter().filter(|(_, booking)| booking.state == HoldState::Sold);
        let links = |id: HoldId| {
            let HoldOptions { exchange, bundle, .. } = self.rig.map().view().hold_options(id);
            let bundle = bundle.map(|mark| (mark.lead_trip, mark.request_hash, mark.links));
            Some((id, Links { exchange: exchange?, bundle }))
        };
        sold.filter_map(|(&id, _)| links(id)).collect()
    }
}
