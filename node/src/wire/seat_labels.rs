//! What people read in place of seat names, such as "Stalls, row C, seat 12".
//!
//! The texts equal those of the SDKs, which draw a plan from the same geometry.

use std::cell::OnceCell;
use std::collections::{HashMap, HashSet};

use actors::ids::SeatNo;
use actors::seat_map::Layout;
use proto::pb;

use super::geometry;

/// Reads the geometry only once a label is needed.
pub(super) struct SeatLabels<'a> {
    layout: &'a Layout,
    labels: OnceCell<Option<Labels>>,
}

/// A geometry in which no two seats have the same labels.
struct Labels {
    geometry: Box<pb::Geometry>,
    has_several_sections: bool,
}

impl<'a> SeatLabels<'a> {
    pub(super) fn new(layout: &'a Layout) -> Self {
        Self { layout, labels: OnceCell::new() }
    }

    /// The label of each seat, or else its name. Empty if none of them has a label.
    pub(super) fn of(&self, seats: &[SeatNo]) -> Vec<String> {
        let texts = Vec::from_iter(seats.iter().map(|&seat| self.text(seat)));
        if texts.iter().all(Option::is_none) {
            return Vec::new();
        }
        let names = seats.iter().map(|seat| &self.layout.seats()[seat.index()].name);
        texts
            .into_iter()
            .zip(names)
            .map(|(text, name)| text.unwrap_or_else(|| name.to_string()))
            .collect()
    }

    /// Like [`SeatLabels::of`], for names that the layout has.
    pub(super) fn of_names(&self, names: &[String]) -> Vec<String> {
        self.of(&Vec::from_iter(names.iter().filter_map(|name| self.layout.find_seat(name))))
    }

    fn text(&self, seat: SeatNo) -> Option<String> {
        let Labels { geometry, has_several_sections } =
            self.labels.get_or_init(|| Labels::new(self.layout)).as_ref()?;
        let number = geometry.seat_labels.get(seat.index()).filter(|label| !label.is_empty())?;
        let section = section_label(&geometry.sections, self.layout, seat);
        let row = self.layout.place(seat).and_then(|at| geometry.row_labels.get(at.row as usize));
        let mut parts = Vec::new();
        if *has_several_sections && !section.is_empty() {
            parts.push(section.to_owned());
        }
        match row.filter(|row| !row.is_empty()) {
            Some(row) if has_noun(row) => parts.push(row.clone()),
            Some(row) => {
                parts.push(format!("{} {row}", if parts.is_empty() { "Row" } else { "row" }))
            }
            None => {}
        }
        parts.push(format!("{} {number}", if parts.is_empty() { "Seat" } else { "seat" }));
        Some(parts.join(", "))
    }
}

impl Labels {
    /// A second row `A` with a seat `1` in one section becomes `A (2)`, and a seat whose labels
    /// still repeat loses its label. `None` if the layout has no seat labels.
    fn new(layout: &Layout) -> Option<Self> {
        let mut geometry = geometry::of(layout).filter(|it| !it.seat_labels.is_empty())?;
        let pb::Geometry { sections, row_labels, seat_labels, .. } = &mut *geometry;
        row_labels.resize(layout.rows().len(), String::new());
        let mut rows = HashMap::<(&str, String), (HashSet<String>, usize)>::new();
        for (places, label) in layout.rows().iter().zip(row_labels) {
            let seats = || places.iter().flatten();
            let Some(&first) = seats().next() else { continue };
            let section = section_label(sections, layout, first);
            let (taken, repeats) = rows.entry((section, label.clone())).or_default();
            if !label.is_empty() && seats().any(|seat| taken.contains(&seat_labels[seat.index()])) {
                *repeats += 1;
                *label = format!("{label} ({})", *repeats + 1);
            }
            let (taken, _) = rows.entry((section, label.clone())).or_default();
            for seat in seats() {
                let label = &mut seat_labels[seat.index()];
                if !label.is_empty() && !taken.insert(label.clone()) {
                    label.clear();
                }
            }
        }
        let has_several_sections =
            layout.seats().windows(2).any(|pair| pair[0].deck != pair[1].deck);
        Some(Self { geometry, has_several_sections })
    }
}

fn section_label<'a>(sections: &'a [pb::Section], layout: &Layout, seat: SeatNo) -> &'a str {
    let deck = usize::from(layout.seats()[seat.index()].deck);
    sections.get(deck).map_or("", |section| &section.label)
}

/// Whether a row's label begins with a word, as in `Table 3`.
fn has_noun(label: &str) -> bool {
    let word = label.split_once(' ').map_or("", |(word, _)| word);
    word.chars().count() >= 3 && word.chars().all(char::is_alphabetic)
}

#[cfg(test)]
mod tests {
    use seatgrid_client_sdk::layout::LayoutDocument;

    use super::*;
    use crate::wire::layout::layout;

    const REPEATED: &str = r#"{"name": "Hall", "zones": [{"name": "Standard"}], "rows": [
        {"row": "A", "pattern": "1..2"}, {"row": "B", "label": "A", "pattern": "3..4"},
        {"row": "C", "label": "A", "pattern": "2..3"}, {"row": "D", "label": "Box 7", "pattern": "AB"},
        {"places": ["x", {"name": "y", "label": "9"}, {"name": "z", "label": "9"}]}]}"#;

    #[test]
    fn labels_equal_those_that_the_sdk_shows() {
        let list = "Section,Row,Seat\nStalls,A,1-3\n7,01,1-2\n";
        for (name, text) in [("hall.json", REPEATED), ("hall.csv", list)] {
            let document = LayoutDocument::parse(name, text).unwrap();
            let plan = document.plan();
            let (layout, _) = layout(document.to_wire()).unwrap();
            let seats = Vec::from_iter((0..).map(SeatNo::new).take(plan.seats.len()));
            let expected = Vec::from_iter(seats.iter().map(|seat| plan.seat_text(seat.index())));
            assert_eq!(SeatLabels::new(&layout).of(&seats), expected);
        }
    }
}
