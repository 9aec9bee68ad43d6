//! Hashes that tell whether a seat's name means the same on two trips.
//!
//! A names id cannot tell that: the dates of a season may differ in their stops and attributes.

use prost::Message as _;
use proto::ids::SeatNo;
use proto::pb;
use xxhash_rust::xxh3::{Xxh3, xxh3_64_with_seed};

use crate::seat_map::model::{Layout, LayoutHashes, ZoneKind};

impl Layout {
    /// The hashes by which seasons compare layouts.
    pub fn hashes(&self) -> &LayoutHashes {
        self.hashes.get_or_init(|| LayoutHashes::of(self))
    }
}

impl LayoutHashes {
    fn of(layout: &Layout) -> Self {
        let seat_labels = seat_labels(layout);
        let add = |hash, seat: &u64| xxh3_64_with_seed(&seat.to_le_bytes(), hash).max(1);
        Self { names: names(layout), labels: seat_labels.iter().fold(0, add), seat_labels }
    }
}

fn names(layout: &Layout) -> u64 {
    let zones = layout.zones().iter();
    let zones =
        zones.map(|zone| (&zone.name, u16::MAX - u16::from(zone.kind == ZoneKind::Numbered)));
    let seats = layout.seats().iter().map(|seat| (&seat.name, seat.zone.get()));
    let mut hash = Xxh3::new();
    for (name, tag) in zones.chain(seats) {
        hash.update(&tag.to_le_bytes());
        hash.update(&(name.len() as u32).to_le_bytes());
        hash.update(name.as_bytes());
    }
    hash.digest()
}

fn seat_labels(layout: &Layout) -> Box<[u64]> {
    let geometry = layout.geometry().and_then(|it| pb::Geometry::decode(&it.bytes()[..]).ok());
    let pb::Geometry { sections, row_labels, seat_labels, .. } = geometry.unwrap_or_default();
    if seat_labels.iter().all(String::is_empty) {
        return Box::default();
    }
    let seats = (0..).map(SeatNo::new).zip(layout.seats()).map(|(number, seat)| {
        let Some(label) = seat_labels.get(number.index()).filter(|it| !it.is_empty()) else {
            return 0;
        };
        let section = sections.get(usize::from(seat.deck)).map(|section| &section.label);
        let row = layout.place(number).and_then(|at| row_labels.get(at.row as usize));
        let texts = [section, row, Some(label)].map(|text| text.map_or("", String::as_str));
        texts.iter().fold(0, |hash, text| xxh3_64_with_seed(text.as_bytes(), hash)).max(1)
    });
    seats.collect()
}
