//! Seats whose names, labels and positions disagree about which is which.

use prost::Message as _;
use proto::ids::{SeatNo, ZoneNo};
use proto::pb;

use super::label_match::match_by_labels;
use super::shown_seats::without_leading_zeros;
use crate::seat_map::model::{
    Attributes, Geometry, Layout, LayoutSpec, SeatSpec, ZoneKind, ZoneSpec,
};

/// Each row is `section/row/names`, then optionally `/x` of its first seat and `/zone`. Its seats
/// are numbered from 1.
fn layout(rows: &[&str]) -> Layout {
    let zone = |name: &str| ZoneSpec { name: name.into(), kind: ZoneKind::Numbered };
    let mut spec = LayoutSpec { zones: vec![zone("First"), zone("Second")], ..Default::default() };
    let mut geometry = pb::Geometry::default();
    for row in rows.iter().chain(&["Fixed/X/x//0", "Fixed/Y/y//1"]) {
        let parts = Vec::from_iter(row.split('/'));
        let [x, zone] = [3, 4].map(|at| parts.get(at).and_then(|it| it.parse::<u16>().ok()));
        if geometry.sections.iter().all(|section| section.label != parts[0]) {
            geometry.sections.push(pb::Section { label: parts[0].into(), outline: Vec::new() });
        }
        let deck = geometry.sections.iter().position(|it| it.label == parts[0]).unwrap() as u8;
        geometry.row_labels.push(parts[1].into());
        let mut places = Vec::new();
        for (number, name) in (1..).zip(parts[2].split(' ')) {
            places.push(Some(SeatNo::new(spec.seats.len() as u32)));
            let name = name.into();
            let zone = ZoneNo::new(zone.unwrap_or(0));
            spec.seats.push(SeatSpec { name, zone, deck, attributes: Attributes::NONE });
            geometry.seat_labels.push(number.to_string());
            geometry.x.extend(x.map(|x| i32::from(x) + number));
        }
        spec.rows.push(places);
    }
    if !geometry.x.is_empty() {
        geometry.x.resize(spec.seats.len(), 0);
        geometry.y = vec![0; spec.seats.len()];
    }
    Layout::new(spec).unwrap().with_geometry(Geometry::new(geometry.encode_to_vec().into()).ok())
}

/// The new name of each old seat, or `-` if it is gone.
fn found_in(old: &Layout, new: &Layout, is_same_hall: bool) -> String {
    let renamed = match_by_labels(old, new, is_same_hall);
    let seats = (0..).map(SeatNo::new).zip(&old.seats()[..old.seats().len() - 2]);
    let names = seats.map(|(seat, spec)| {
        let to = renamed.get(&seat).copied().unwrap_or_else(|| new.find_seat(&spec.name));
        to.map_or("-", |to| &new.seats()[to.index()].name)
    });
    Vec::from_iter(names).join(" ")
}

fn found(old: &[&str], new: &[&str]) -> String {
    found_in(&layout(old), &layout(new), false)
}

#[test]
fn only_zeros_before_a_digit_are_ignored() {
    assert_eq!(without_leading_zeros("Block 02-00, 100.0 A007"), "Block 2-0, 100.0 A7");
}

#[test]
fn labels_outweigh_names_that_count_the_seats() {
    let old = ["Stalls/A/1 2", "Stalls/B/3 4"];
    assert_eq!(found(&old, &["Stalls/AA/1 2", "Stalls/A/3 4", "Stalls/B/5 6"]), "3 4 5 6");
    assert_eq!(found(&old, &["Stalls/A/1", "Stalls/B/2 3", "Stalls/C/4"]), "1 - 2 3");
}

#[test]
fn rows_that_differ_only_in_spelling_stay_apart() {
    let old = ["Stalls/01/a", "Stalls/1/b", "Block 07/c/c"];
    assert_eq!(found(&old, &["Stalls/1/B", "Stalls/01/A", "BLOCK 7/C/C"]), "A B C");
}

#[test]
fn stable_names_follow_new_labels() {
    let old = ["Stalls/1/a b", "Stalls/2/c d"];
    assert_eq!(found(&old, &["Stalls/2/a b", "Stalls/3/c d"]), "a b c d");
    assert_eq!(found(&old, &["Pit/Z/c d", "Box/Y/a b e"]), "a b c d");
    assert_eq!(found(&old, &["Box/1/e f", "Box/2/g h", "Pit/1/a b", "Pit/2/c"]), "a b c -");
}

#[test]
fn rows_are_renumbered_together_with_other_edits() {
    let old = ["Stalls/B/a b/10", "Stalls/C/c d/20", "Stalls/D/e f/30"];
    let skipped = ["Stalls/B/a/10", "Stalls/D/c d/20", "Stalls/E/e/30"];
    assert_eq!(found(&old, &skipped), "a - c d e -");
    let moved_up = ["Stalls/C/a b/10", "Stalls/D/c d/20"];
    assert_eq!(found(&old, &moved_up), "- - a b c d");
    assert_eq!(found(&["Left/A/a", "Right/A/b c"], &["Right/A/a", "Left/A/b c"]), "a b c");
}

#[test]
fn repeated_labels_are_told_apart_by_their_position() {
    let old = ["Floor/A/a/100", "Floor/A/a~2/200", "Floor/A/a~3/400"];
    assert_eq!(found(&old, &["Floor/A/a/200", "Floor/A/a~2/400"]), "- a a~2");
    assert_eq!(found(&old, &["Floor/A/r/407", "Floor/A/q/207", "Floor/A/p/107"]), "p q r");
    assert_eq!(found(&old, &["Floor/A/p/100", "Floor/A/r/400", "Floor/A/q/900"]), "p q r");
    assert_eq!(found(&old, &["Floor/A/p/1000", "Floor/A/q/2000", "Floor/A/r/4000"]), "p q r");
}

#[test]
fn sections_are_divided_merged_and_renamed_in_a_chain() {
    let whole = ["Stalls/A/a b", "Stalls/B/c d"];
    let parts = ["Front/A/p q", "Rear/B/r s"];
    assert_eq!(found(&whole, &parts), "p q r s");
    assert_eq!(found(&parts, &whole), "a b c d");
    assert_eq!(found(&["Top/A/a b", "Circle/A/c"], &["Circle/A/p q", "Dress/A/r"]), "p q r");
}

#[test]
fn one_update_can_need_several_rules_for_its_sections() {
    let old =
        ["Top/A/a b", "Circle/A/c d e f g", "Stalls/A/h i j", "Balcony/A/0 1 2 3 4 5 6 7 8 9"];
    let new =
        ["Circle/A/A B", "Dress/A/C D E F G", "Stalls/A/H I J", "Gallery/A/k l m n o p q r s"];
    assert_eq!(found(&old, &new), "A B C D E F G H I J k l m n o p q r s -");
}

#[test]
fn a_seat_with_two_equally_good_sections_is_not_found() {
    let old = ["Stalls/A/a b", "Stalls/B/c d"];
    assert_eq!(found(&old, &["Left/A/p q", "Right/A/r s"]), "- - - -");
}

#[test]
fn a_deleted_seat_or_row_is_not_found_elsewhere() {
    let old = ["Stalls/A/a b", "Stalls/B/c d"];
    assert_eq!(found(&old, &["Stalls/A/a b", "Stalls/B/c", "Box/B/p q r"]), "a b c -");
    assert_eq!(found(&old, &["Stalls/B/c d", "Stalls/C/p q"]), "- - c d");
    assert_eq!(found(&old, &["Stalls/AA/p q", "Stalls/B/c d"]), "p q c d");
}

#[test]
fn a_renamed_section_needs_more_evidence_than_its_seats() {
    let old = ["Coach 5/A/a b"];
    assert_eq!(found(&old, &["Coach 6/A/p q", "Coach 7/A/r s"]), "- -");
    let second_class = ["Coach 6/A/p q//1"];
    assert_eq!(found(&old, &second_class), "- -");
    assert_eq!(found_in(&layout(&old), &layout(&second_class), true), "p q");
    assert_eq!(found(&["Coach 5/A/a b/9"], &["Coach 6/A/p q/9/1"]), "p q");
}

#[test]
fn seats_without_labels_are_matched_by_name() {
    let plain = |row| layout(&[row]).with_geometry(None);
    assert_eq!(found_in(&plain("//A-01 b c"), &plain("//b A-1 C"), false), "A-1 b -");
    assert_eq!(found_in(&plain("//a b"), &layout(&["Stalls/A/b a"]), false), "a b");
}
