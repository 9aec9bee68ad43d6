//! Layouts, most with the geometry of those in `samples/layouts`.

use proto::ids::{SeatNo, ZoneNo};
use seatgrid_actors::seat_map::*;

/// Builds a layout from rows such as `zone: A B _ C`, and adds ten places in the zone `floor`. The
/// suffixes `/a`, `/c`, `/w` and `/t` mark accessible, companion, women-only and table seats, and
/// `/l`, `/m` and `/u` the levels of berths. `/wl` is a women-only lower berth.
pub(crate) fn rows(rows: impl IntoIterator<Item = impl AsRef<str>>) -> LayoutSpec {
    let mut spec = LayoutSpec::default();
    for row in rows {
        let (zone, places) = row.as_ref().split_once(':').unwrap_or(("main", row.as_ref()));
        if spec.zones.last().is_none_or(|last| *last.name != *zone) {
            spec.zones.push(ZoneSpec { name: zone.into(), kind: ZoneKind::Numbered });
        }
        let zone = ZoneNo::new(spec.zones.len() as u16 - 1);
        let mut add = |place: &str| {
            let (name, mark) = place.split_once('/').unwrap_or((place, ""));
            let attribute = |letter| match letter {
                'a' => Attributes::ACCESSIBLE,
                'c' => Attributes::COMPANION,
                'w' => Attributes::WOMEN_ONLY,
                't' => Attributes::TABLE,
                'l' => Attributes::BERTH_LOWER,
                'm' => Attributes::BERTH_MIDDLE,
                'u' => Attributes::BERTH_UPPER,
                _ => Attributes::NONE,
            };
            let attributes = mark.chars().map(attribute).fold(Attributes::NONE, |all, it| all | it);
            spec.seats.push(SeatSpec { name: name.into(), zone, deck: 0, attributes });
            SeatNo::new(spec.seats.len() as u32 - 1)
        };
        let row =
            places.split_whitespace().map(|place| (!place.ends_with('_')).then(|| add(place)));
        spec.rows.push(row.collect());
    }
    let kind = ZoneKind::GeneralAdmission { capacity: 10 };
    spec.zones.push(ZoneSpec { name: "floor".into(), kind });
    spec
}

fn prefixed(prefix: &str, pattern: &str) -> String {
    pattern.split(' ').map(|place| format!("{prefix}{place} ")).collect()
}

pub(crate) fn coach() -> LayoutSpec {
    let pattern = |row| match row {
        2 => "A/a B/c _ C D",
        13 => "A B _ _ _",
        _ => "A B _ C D",
    };
    rows((1..=13).map(|row| prefixed(&row.to_string(), pattern(row))))
}

/// The second class of the high-speed train.
pub(crate) fn train() -> LayoutSpec {
    let row =
        |coach, n| format!("{coach}-{n} {coach}-{} _ {coach}-{} {coach}-{}", n + 1, n + 2, n + 3);
    let full = (21..25).flat_map(|coach| (11..83).step_by(4).map(move |n| row(coach, n)));
    let restricted = ["25-11/a 25-12/a _ _ _", "25-13/c 25-14/c _ _ _"].map(String::from);
    rows(full.chain(restricted).chain((15..31).step_by(4).map(|n| row(25, n))))
}

/// The couchettes of the night train. A row is a compartment.
pub(crate) fn couchettes() -> LayoutSpec {
    let pattern = |row| match row {
        1 => "L1/w M1/w U1/w _ U2/w M2/w L2/w",
        2 => "L1 _ U1 _ U2 _ L2",
        _ => "L1 M1 U1 _ U2 M2 L2",
    };
    let coach = |coach| (1..=10).map(move |row| prefixed(&format!("{coach}-{row}"), pattern(row)));
    rows((303..=305).flat_map(coach))
}

/// The first rows of the hall, with 40 seats each.
pub(crate) fn hall() -> LayoutSpec {
    rows([("Premium", 'A'), ("Premium", 'B'), ("Stalls", 'C'), ("Stalls", 'D')].map(
        |(zone, row)| {
            let seat = |n| format!(" S-{row}{n:02}{}", if n % 20 == 10 { " _" } else { "" });
            format!("{zone}:{}", (1..=40).map(seat).collect::<String>())
        },
    ))
}
