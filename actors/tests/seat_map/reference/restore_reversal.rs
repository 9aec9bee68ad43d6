//! A restore applies each update's mapping backwards, and says what it undoes or cannot know.

use proto::ids::{HoldId, Timestamp};
use seatgrid_actors::seat_map::restore::ItemAction::*;
use seatgrid_actors::seat_map::restore::*;
use seatgrid_actors::seat_map::*;

use super::restore_cases::{definition, item, minibus, notes};
use super::restore_rig::Rig;
use crate::layouts::rows;
use crate::venue::commands::*;

fn coach(zones: [&str; 2]) -> Rig {
    Rig::new(definition(rows(zones)), Timestamp::default())
}

fn swap(spec: LayoutSpec, mapping: &[(&str, &str)]) -> CommandBody {
    let mapping = mapping.iter().map(|&(from, to)| (from.into(), to.into()));
    edited(&vehicle(spec), |update| update.zone_mapping = mapping.collect())
}

fn mapping(from: &str, to: &str) -> Choices {
    let mut choices = Choices::default();
    choices.zone_mapping.insert(from.into(), to.into());
    choices
}

fn has_losses(plan: &RestorePlan) -> bool {
    plan.items.iter().any(|item| item.is_loss) || plan.notes.iter().any(|note| note.is_loss)
}

impl Rig {
    fn apply(&mut self, backup: &SeatMap, choices: &Choices) -> RestorePlan {
        let (plan, steps) = self.begin(backup, choices);
        steps.iter().for_each(|step| drop(self.send(step).unwrap()));
        plan
    }

    /// Restores without the changes that the feed has lost.
    fn apply_across_gap(&mut self, backup: &SeatMap) -> RestorePlan {
        let run = self.new_run();
        if let Some(begin) = self.map.as_ref().map(|map| run.begin(map)) {
            self.send(&begin).unwrap();
        }
        let plan = self.plan_across_gap(backup);
        run.steps(&plan).iter().for_each(|step| drop(self.send(step).unwrap()));
        plan
    }

    /// The zone that the first party waits for.
    fn waits_for(&self) -> &str {
        let wish = &self.map().waitlist()[0].join.request.zone;
        let Some(ZoneRef::Number(zone)) = wish else { panic!("{wish:?}") };
        &self.map().layout().zones()[zone.index()].name
    }

    fn wait_for(&mut self, number: u64, zone: &str) -> HoldId {
        let zone = self.map().layout().find_zone(zone).map(ZoneRef::Number);
        self.ok(join(number, |join| join.request.zone = zone));
        entry_id(number)
    }
}

#[test]
fn later_sales_go_back_through_the_mapping_of_the_swap() {
    for deletes in [false, true] {
        let mut rig = coach(["First:1A 1B", "Standard:2A 2B"]);
        let backup = rig.backup();
        let wrong = rows(["Economy:7A 7B 7C", "Business:8A 8B 8C"]);
        rig.ok(swap(wrong, &[("First", "Business"), ("Standard", "Economy")]));
        let sold = ["8A 8B", "7A 7B"].map(|seats| rig.book(hold(seats)));
        if deletes {
            rig.delete();
        }
        let plan = rig.restore(&backup, Prefer::Later);
        assert_eq!(sold.map(|id| rig.places(id)), ["1A 1B", "2A 2B"]);
        assert!(plan.items.iter().all(|item| !item.is_loss), "{:?}", plan.items);
    }
}

#[test]
fn standing_places_and_waiting_parties_follow_a_renamed_zone_back() {
    let mut rig = minibus();
    let earlier = rig.book(hold("8"));
    let backup = rig.backup();
    let mut renamed = rows(["1A 1B", "2A 2B"]);
    renamed.zones[1].name = "pit".into();
    rig.ok(swap(renamed, &[("floor", "pit")]));
    let CommandBody::HoldQuantity(request) = hold("2") else { unreachable!() };
    let zone = ZoneRef::Name("pit".into());
    let later = rig.book(CommandBody::HoldQuantity(HoldQuantity { zone, ..request }));
    rig.wait_for(1, "pit");
    assert!(!has_losses(&rig.restore(&backup, Prefer::Later)));
    assert_eq!([earlier, later].map(|id| rig.places(id)), ["8", "2"]);
    assert_eq!(rig.waits_for(), "floor");
}

#[test]
fn zones_that_traded_their_names_get_them_back_with_their_buyers() {
    let mut rig = coach(["Cat1:1A 1B", "Cat3:5A 5B"]);
    let backup = rig.backup();
    rig.ok(swap(rows(["Cat3:1A 1B", "Cat1:5A 5B"]), &[("Cat1", "Cat3"), ("Cat3", "Cat1")]));
    let swapped = rig.map().names_id().unwrap();
    let back = rig.book(hold("5A 5B"));
    rig.wait_for(1, "Cat1");
    let (plan, steps) = rig.begin(&backup, &Choices::default());
    steps.iter().for_each(|step| drop(rig.send(step).unwrap()));
    assert_eq!((rig.places(back), item(&plan, back)), ("5A 5B".into(), (Stays, false, false)));
    assert_eq!(rig.waits_for(), "Cat3");
    assert_eq!(rig.map().map_names(swapped).unwrap().zones["Cat1"], "Cat3");
    assert!(rig.plan(&backup, &Choices::default()).unwrap().is_empty());
}

#[test]
fn a_later_ride_follows_its_renamed_stops_back() {
    let mut rig = minibus();
    let backup = rig.backup();
    rig.ok(update(|it| {
        it.stops = Some(stops("XYZ"));
        it.rename_stops = true;
    }));
    let later = rig.book(hold_on("1A", 1, 2));
    assert!(!has_losses(&rig.restore(&backup, Prefer::Later)));
    assert_eq!((rig.places(later), rig.get(later).legs), ("1A".into(), legs(1, 2)));
}

#[test]
fn a_sale_in_a_merged_zone_needs_a_mapping() {
    let mut rig = coach(["VIP:1A 1B", "Stalls:2A 2B"]);
    let earlier = rig.book(hold("1A"));
    let backup = rig.backup();
    rig.ok(swap(rows(["Stalls:1A 1B", "Stalls:2A 2B"]), &[("VIP", "Stalls")]));
    assert!(!has_losses(&rig.plan(&backup, &Choices::default()).unwrap()));
    let later = rig.book(hold("1B"));
    let origins = vec!["Stalls".into(), "VIP".into()];
    let refused = PlanError::MergedZone { zone: "Stalls".into(), origins };
    assert_eq!(rig.plan(&backup, &Choices::default()).unwrap_err(), refused);
    for (from, to, why) in [
        ("Stalls", "Box", "the backup has no zone Box"),
        ("Box", "VIP", "has a zone Box"),
        ("Stalls", "floor", "only one of them has numbered seats"),
    ] {
        assert!(rig.plan(&backup, &mapping(from, to)).unwrap_err().to_string().ends_with(why));
    }
    for _ in 0..2 {
        assert!(!has_losses(&rig.apply(&backup, &mapping("Stalls", "VIP"))));
        assert_eq!([earlier, later].map(|id| rig.places(id)), ["1A", "1B"]);
    }
}

#[test]
fn the_mapping_of_a_merged_zone_spares_earlier_sales_and_is_needed_once() {
    let mut rig = coach(["VIP:1A 1B", "Stalls:2A 2B"]);
    let backup = rig.backup();
    let mut route = stops("ABC");
    route[1].boarding = false;
    rig.ok(update(|it| it.stops = Some(route.clone())));
    let before = rig.book(hold("1A"));
    rig.ok(swap(rows(["VIP:1A 1B", "VIP:2A 2B"]), &[("Stalls", "VIP")]));
    let after = rig.book(hold("2A"));
    rig.apply(&backup, &mapping("VIP", "Stalls"));
    assert_eq!([before, after].map(|id| rig.places(id)), ["1A", "2A"]);
    let again = rig.plan(&backup, &Choices::default()).unwrap();
    assert!(again.is_empty() && !has_losses(&again), "{:?}", again.items);
}

#[test]
fn an_added_zone_is_not_the_zone_that_had_its_name() {
    let mut rig = coach(["VIP:1A 1B", "Stalls:2A 2B"]);
    let backup = rig.backup();
    rig.ok(swap(rows(["Premium:1A 1B", "Stalls:2A 2B", "VIP:3A 3B"]), &[("VIP", "Premium")]));
    let later = rig.book(hold("3A 3B"));
    let plan = rig.plan(&backup, &Choices::default()).unwrap();
    assert_eq!((item(&plan, later), plan.unmapped_zones), ((Ends, true, true), vec!["VIP".into()]));
    rig.apply(&backup, &mapping("VIP", "Stalls"));
    assert_eq!(rig.places(later), "2A 2B");
}

#[test]
fn a_zone_that_was_dropped_and_added_again_keeps_its_sales() {
    let original = ["VIP:1A 1B", "Stalls:2A 2B"];
    let mut rig = coach(original);
    let backup = rig.backup();
    rig.ok(vehicle(rows(["Stalls:2A 2B"])));
    rig.ok(vehicle(rows(original)));
    let later = rig.book(hold("1A"));
    let plan = rig.plan(&backup, &Choices::default()).unwrap();
    assert_eq!(item(&plan, later), (Stays, false, false));
    assert!(plan.is_empty() && plan.notes.is_empty());
}

#[test]
fn every_undone_command_is_listed_and_several_need_consent() {
    let small = || forced(&vehicle(rows(["1A 1B"])));
    let big = || vehicle(rows(["1A 1B", "2A 2B"]));
    let delete = || Manage::Delete { archive: false, force: true }.into();
    let larger = || CommandBody::Open(definition(rows(["1A 1B", "2A 2B", "3A"])).into());
    let retitle = update(|it| it.title = Some("Late".into()));
    let layout = "update of the layout";
    let cases = [
        (vec![small(), big(), delete()], vec![layout, layout, "deletion"]),
        (vec![small(), big(), retitle], vec![layout, layout, "update of the title"]),
        (
            vec![delete(), larger(), delete()],
            vec!["deletion", "opening that changed the layout", "deletion"],
        ),
        (vec![Manage::CancelTrip.into(), delete()], vec!["cancellation of the trip", "deletion"]),
    ];
    for (commands, undone) in cases {
        let mut rig = minibus();
        rig.book(hold("1A 2A 2B"));
        let backup = rig.backup();
        commands.into_iter().for_each(|command| _ = rig.ok(command));
        let plan = rig.restore(&backup, Prefer::Earlier);
        let texts = Vec::from_iter(undone.iter().map(|it| format!("undoes the {it}")));
        assert_eq!(notes(&plan), Vec::from_iter(texts.iter().map(|it| (it.as_str(), true))));
        rig.delete();
        let plan = rig.plan(&backup, &Choices::default()).unwrap();
        assert_eq!(notes(&plan), [("undoes the deletion", false)]);
    }
}

#[test]
fn an_unfinished_restore_is_not_completed_from_a_later_backup() {
    let mut rig = minibus();
    let booking = rig.book(hold("1A 2A 2B"));
    let before = rig.backup();
    rig.ok(forced(&vehicle(rows(["1A 1B"]))));
    let after = rig.backup();
    let (_, steps) = rig.begin(&before, &Choices::default());
    rig.send(&steps[0]).unwrap();
    let half = rig.backup();
    let cause = |backup| rig.plan(backup, &Choices::default()).unwrap_err();
    assert_eq!(
        [&half, &after].map(cause),
        [PlanError::HalfRestored, PlanError::LaterThanUnfinished]
    );
    rig.restore(&before, Prefer::Earlier);
    assert_eq!(rig.places(booking), "1A 2A 2B");
}

#[test]
fn across_a_gap_known_cancellations_and_live_sales_stay_and_the_trip_is_frozen() {
    for deletes in [false, true] {
        let mut rig = minibus();
        let [moved, before, unseen, after] = ["2A", "1", "2", "3"].map(|it| rig.book(hold(it)));
        let backup = rig.backup();
        rig.ok(cancel(before, ""));
        rig.is_dropping = true;
        rig.ok(cancel(unseen, ""));
        rig.ok(vehicle(rows(["1A 1B"])));
        let later = rig.book(hold("4"));
        rig.is_dropping = false;
        rig.ok(cancel(after, ""));
        if deletes {
            rig.delete();
        }
        let exact = Ledger::new(&backup, &rig.with_gap, rig.map.as_ref());
        assert_eq!(exact.err(), Some(PlanError::ChangesMissing));

        for _ in 0..2 {
            let plan = rig.apply_across_gap(&backup);
            assert!(plan.notes.iter().any(|note| note.is_loss && note.text.contains("unknown")));
            let places = [moved, before, unseen, after, later].map(|id| rig.places(id));
            assert_eq!(places, ["2A", "", "2", "", if deletes { "" } else { "4" }]);
            assert!(rig.map().view().is_frozen());
        }
        assert_eq!(rig.run(CommandBody::Thaw), "OK");
    }
}

#[test]
fn a_reopened_trip_whose_versions_continue_those_of_the_backup_leaves_a_gap() {
    for (sells, deletes) in [(false, true), (true, false), (true, true)] {
        let mut rig = minibus();
        let booked = rig.book(hold("1A"));
        let backup = rig.backup();
        rig.is_dropping = true;
        rig.reopen(rows(["5A 5B", "6A 6B", "7A 7B"]));
        let unpaid = rig.ok(hold("5A"));
        rig.ok(release(unpaid));
        assert_eq!(rig.map().version(), backup.version());
        rig.is_dropping = false;
        if sells {
            rig.book(hold("7B"));
        }
        if deletes {
            rig.delete();
        }
        assert!(Ledger::new(&backup, &rig.with_gap, rig.map.as_ref()).is_err());

        let plan = rig.apply_across_gap(&backup);
        assert!(plan.leaves_frozen && has_losses(&plan));
        assert_eq!(rig.places(booked), "1A");
    }
}

#[test]
fn a_damaged_mapping_is_undecodable_or_leaves_a_sound_trip() {
    let mut rig = coach(["A:1A 1B", "B:2A 2B"]);
    let backup = rig.backup();
    rig.ok(swap(rows(["B:1A 1B", "A:2A 2B"]), &[("A", "B"), ("B", "A")]));
    rig.book(hold_on("2A 2B", 0, 2));
    rig.wait_for(1, "A");
    let layout = |_| Some(backup.trip().layout.clone());
    let step = rig.begin(&backup, &Choices::default()).1.remove(0);
    let bytes = codec::encode_command(&step, codec::Layouts::ByDigest);
    assert_eq!(codec::decode_command(&bytes, &layout).unwrap(), step);
    for bit in 0..bytes.len() * 8 {
        let mut damaged = bytes.clone();
        damaged[bit / 8] ^= 1 << (bit % 8);
        let Ok(command) = codec::decode_command(&damaged, &layout) else { continue };
        let mut map = rig.map().clone();
        let position = proto::ids::LogPosition::from_packed(map.position().packed() + 1);
        drop(map.apply(rig.now, position, &command));
        invariants::check(&map).unwrap();
    }
}

#[test]
fn a_party_that_is_dropped_when_the_sale_resumes_does_not_return_again() {
    let mut rig = minibus();
    rig.book(hold("1A 1B 2A 2B"));
    rig.ok(join(1, |join| join.request.quantity = 2));
    // The waitlist is not served before the sale opens, so the party outlasts the new limit.
    rig.ok(rules(|rules, _| {
        rules.sale_opens_at = Some(Timestamp::from_unix_ms(1_000));
        rules.max_seats_per_hold = 1;
    }));
    let backup = rig.backup();
    rig.delete();
    rig.now = Timestamp::from_unix_ms(2_000);
    let plan = rig.restore(&backup, Prefer::Earlier);
    assert_eq!((item(&plan, entry_id(1)).0, rig.map().waitlist().len()), (Returns, 0));
    assert!(rig.plan(&backup, &Choices::default()).unwrap().is_empty());
}

#[test]
fn a_sale_between_a_swap_and_a_merge_keeps_the_zone_that_it_was_sold_in() {
    let mut rig = coach(["VIP:1A 1B", "Stalls:2A 2B"]);
    let backup = rig.backup();
    rig.ok(vehicle(rows(["VIP:1A 1B", "Stalls:2A 2B 2C"])));
    let before = rig.book(hold("1A"));
    rig.ok(swap(rows(["VIP:1A 1B", "VIP:2A 2B"]), &[("Stalls", "VIP")]));
    let after = rig.book(hold("2A"));
    rig.apply(&backup, &mapping("VIP", "Stalls"));
    assert_eq!([before, after].map(|id| rig.places(id)), ["1A", "2A"]);
}
