//! The id of what a trip's seat names, seat numbers, zone names and stop indexes mean.
//!
//! It is a hash of what a visitor sees. A counter would not do: a restore or a reopened trip would
//! give one number two meanings, and the dates of a season could not be compared. Log entries and
//! callers store the id, so the hash must not change.

use prost::Message as _;
use proto::ids::SeatNo;
use proto::pb;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::seat_map::model::{Layout, Open, ZoneKind};

impl Open {
    /// Identifies the meaning of its names. Equal layouts and stop names give equal ids, whatever
    /// the title, times, rules and capacities. It is never 0.
    pub fn names_id(&self) -> u64 {
        let add = |hash, name: &str| xxh3_64_with_seed(name.as_bytes(), hash);
        self.stops.iter().map(|stop| &*stop.name).fold(self.layout.names_hash(), add).max(1)
    }
}

impl Layout {
    /// The layout's part of a trip's names id.
    fn names_hash(&self) -> u64 {
        *self.names_hash.get_or_init(|| hash_names(self))
    }
}

/// Hashes the zones, and each seat's name, zone, deck, attributes and labels.
fn hash_names(layout: &Layout) -> u64 {
    let geometry = layout.geometry().and_then(|it| pb::Geometry::decode(&it.bytes()[..]).ok());
    let pb::Geometry { sections, row_labels, seat_labels, .. } = geometry.unwrap_or_default();
    let out = &mut (layout.zones().len() as u32).to_le_bytes().to_vec();
    for zone in layout.zones() {
        put_text(out, &zone.name);
        out.push((zone.kind == ZoneKind::Numbered).into());
    }
    for (number, seat) in (0..).map(SeatNo::new).zip(layout.seats()) {
        put_text(out, &seat.name);
        out.extend_from_slice(&u32::from(seat.zone.get()).to_le_bytes());
        out.extend_from_slice(&seat.attributes.bits().to_le_bytes());
        out.push(seat.deck);
        let section = sections.get(usize::from(seat.deck)).map(|section| &section.label);
        let row = layout.place(number).and_then(|at| row_labels.get(at.row as usize));
        for label in [section, row, seat_labels.get(number.index())] {
            put_text(out, label.map_or("", String::as_str));
        }
    }
    xxh3_64(out)
}

fn put_text(out: &mut Vec<u8>, text: &str) {
    out.extend_from_slice(&(text.len() as u32).to_le_bytes());
    out.extend_from_slice(text.as_bytes());
}
