//! What a restore does to exchanges.

use proto::ids::HoldId;
use seatgrid_actors::seat_map::restore::ItemAction::*;
use seatgrid_actors::seat_map::restore::*;
use seatgrid_actors::seat_map::*;

use super::restore_cases::{item, minibus};
use super::restore_rig::Rig;
use crate::exchanges::commands::*;
use crate::venue::commands::*;

impl Rig {
    fn links(&self, booking: HoldId) -> Exchange {
        *self.map().view().hold_options(booking).exchange.unwrap()
    }
}

#[test]
fn only_the_new_side_returns_wherever_the_backup_falls() {
    for seats in ["2A 2B", "1B 2A"] {
        for backup_before in 0..4 {
            let mut rig = minibus();
            let first = rig.book(hold("1A 1B"));
            let held = rig.command(exchange(hold(seats), &[old(first, "")]));
            let new = held.id.into();
            let [pinned, confirmed] = [pin(new), confirm_part(new)].map(|it| rig.command(it));
            let mut backups = vec![rig.backup()];
            for command in [held, pinned, confirmed] {
                rig.send(&command).unwrap();
                backups.push(rig.backup());
            }
            let links = rig.links(new);
            rig.delete();

            let plan = rig.restore(&backups[backup_before], Prefer::Earlier);
            assert_eq!([first, new].map(|id| rig.places(id)), ["", seats]);
            assert_eq!((item(&plan, new), rig.links(new)), ((Returns, false, false), links));
            assert!(plan.items.iter().all(|item| [first, new].contains(&item.id) && !item.is_loss));
            let mark = rig.map().view().hold_options(new).bundle.unwrap();
            assert_eq!((mark.request_hash, mark.links.unwrap().trips().count()), (7, 2));
        }
    }
}

#[test]
fn the_rest_of_a_party_returns_with_the_link_to_the_places_that_left() {
    let mut rig = minibus();
    let party = rig.book(hold("1A 1B"));
    let backup = rig.backup();
    let part = rig.ok(exchange(hold(""), &[old(party, "1B")]));
    rig.ok(pin(part));
    rig.ok(confirm_part(part));
    rig.delete();

    rig.restore(&backup, Prefer::Earlier);
    assert_eq!([party, part].map(|id| rig.places(id)), ["1A", ""]);
    assert_eq!(rig.links(party).successor.unwrap().hold, part.as_bytes());
}

#[test]
fn a_booking_that_was_pinned_in_the_backup_returns_unprotected_after_an_abort() {
    let mut rig = minibus();
    let first = rig.book(hold("1A"));
    let part = rig.ok(exchange(hold("1A 1B"), &[old(first, "")]));
    rig.ok(pin(part));
    let backup = rig.backup();
    rig.ok(abort(part));
    rig.delete();

    let plan = rig.restore(&backup, Prefer::Earlier);
    assert_eq!(Vec::from_iter(plan.items.iter().map(|item| item.id)), [first]);
    assert_eq!(rig.map().view().hold_options(first).exchange, None);
    rig.ok(hold("1B"));
    rig.ok(cancel(first, ""));
}

#[test]
fn a_restore_waits_for_a_pinned_exchange_and_releases_the_others() {
    let mut rig = minibus();
    let [first, second] = ["1A", "2A"].map(|seat| rig.book(hold(seat)));
    let backup = rig.backup();
    let pinned = rig.ok(exchange(hold("1B"), &[old(first, "")]));
    let open = rig.ok(exchange(hold("2A 2B"), &[old(second, "")]));
    rig.ok(pin(pinned));
    let begin = rig.new_run().begin(rig.map());
    assert_eq!(rig.send(&begin).unwrap_err().code(), "PINNED");
    assert!(!rig.map().view().is_frozen());

    rig.ok(confirm_part(pinned));
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!([first, pinned, second, open].map(|id| rig.places(id)), ["", "1B", "2A", ""]);
    assert_eq!(rig.run(pin(open)), "HOLD_RELEASED");
    rig.ok(hold("2B"));
}

#[test]
fn a_new_booking_stays_ended_if_its_bundle_was_cancelled_on_another_trip() {
    let mut rig = minibus();
    let backup = rig.backup();
    let part = rig.ok(exchange(hold("1A"), &[]));
    rig.ok(pin(part));
    rig.ok(confirm_part(part));
    rig.delete();

    let ledger = Ledger::new(&backup, &rig.changes, None).unwrap();
    let revoked = ledger.revoked_parts().map(|part| (part.id, part.trips.len()));
    assert_eq!(Vec::from_iter(revoked), [(part, 2)]);
    let mut choices = Choices::default();
    choices.cancelled_bundles.insert(part);
    assert_eq!(item(&rig.plan(&backup, &choices).unwrap(), part).0, StaysCancelled);
}
