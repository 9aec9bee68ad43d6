//! Retries of commands whose layout was read from a file, also by a node that reads it differently.

use std::sync::Arc;

use proto::ids::{LogIndex, LogPosition, Timestamp};
use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

fn layout(row: &str) -> Arc<Layout> {
    Arc::new(Layout::new(rows([row])).unwrap())
}

fn opening(title: &str, file: &str, row: &str) -> Command {
    let rules = Rules::default();
    let open = Open { title: title.into(), stops: stops("ABC"), layout: layout(row), rules };
    let file = FileHash::of(file.as_bytes());
    let open = Manage::OpenFromFile(Arc::new(open), TripPolicy::default(), Arc::default(), file);
    Command { id: id(1).into(), body: open.into() }
}

fn swap(file: &str, row: &str) -> Command {
    let body = update(|update| {
        update.layout = Some(layout(row));
        update.layout_file = Some(FileHash::of(file.as_bytes()));
    });
    Command { id: id(900).into(), body }
}

fn opened_from_file() -> Trip {
    let mut trip = Trip::coach();
    trip.settings.version = gate::LAYOUT_FILES;
    let first = LogPosition::new(LogIndex::new(1), 0);
    let map = SeatMap::open_by(Timestamp::default(), first, &opening("T", "bus", "A B"));
    trip.map = trip.store.restored(&map.unwrap());
    trip
}

/// The commands whose encodings are pinned.
pub(super) fn fixture() -> (Trip, Vec<(&'static str, Command)>) {
    let mut trip = opened_from_file();
    trip.send(&swap("van", "C")).unwrap();
    (trip, vec![("open-file", opening("T", "bus", "A B")), ("update-file", swap("van", "C"))])
}

#[test]
fn an_open_matches_its_file_or_the_present_definition() {
    let mut trip = opened_from_file();
    assert!(trip.send(&opening("T", "bus", "A B C")).is_ok());
    assert!(trip.send(&opening("T", "copy", "A B")).is_ok());
    assert_eq!(trip.send(&opening("T", "copy", "A B C")), Err(Refusal::IdReused));
    assert_eq!(trip.send(&opening("U", "bus", "A B")), Err(Refusal::IdReused));
    assert_eq!(trip.map.layout().seats().len(), 2);

    trip.send(&swap("van", "C")).unwrap();
    assert!(trip.send(&opening("T", "bus", "A B C")).is_ok());
    assert!(trip.send(&opening("T", "van", "C")).is_ok());
    assert_eq!(trip.send(&opening("T", "copy", "A B")), Err(Refusal::IdReused));
}

#[test]
fn an_update_matches_its_file_alone() {
    let mut trip = opened_from_file();
    let first = trip.send(&swap("van", "C")).unwrap();
    assert_eq!(trip.send(&swap("van", "C D")), Ok(first));
    assert_eq!(trip.send(&swap("copy", "C")), Err(Refusal::IdReused));
    assert_eq!(trip.map.layout().seats().len(), 1);
}
