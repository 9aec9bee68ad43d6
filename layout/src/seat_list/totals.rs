//! Tells the lines that add up other lines from seats and standing areas.

use super::cells::is_among;
use super::line::{Content, Line};
use super::warnings::{Warnings, quoted};
use crate::builder::canonical;

pub(super) const NOT_USED: &str = "a total is not used";

/// These mark a total at the end of any cell.
const TOTALS: &str =
    "total totals subtotal sum summe zwischensumme gesamt gesamtsumme totale totaal";
const OTHER_TOTALS: &str = "insgesamt gesamtkapazität gesamtzahl gesamtanzahl gesamtplätze totaux \
    totales totali subtotale subtotaal totalt razem celkem yhteensä összesen toplam итого всего \
    合計 合计 总计";
/// The other words of a label such as `Total number of seats`.
const QUALIFIERS: &str = "grand sub all of in number no count seat seats seating place places \
    capacity kapazität plätze sitzplätze anzahl général sous de des nombre capacité sièges general \
    capacidad aforo plazas asientos capienza posti capaciteit plaatsen";

/// Whether the last word of a cell, apart from `seats`, announces a total.
pub(super) fn ends_in_total(cell: &str) -> bool {
    let mut words = cell.rsplit(|it: char| !it.is_ascii_alphabetic());
    let last = words.find(|word| !word.is_empty() && !is_among("seats", word));
    last.is_some_and(|word| is_among(TOTALS, word))
}

/// Whether a cell announces a total and names nothing else, unlike `Total Stand`.
pub(super) fn is_label(cell: &str) -> bool {
    mentions_total(cell) && words(cell).iter().all(|it| is_total(it) || is_among(QUALIFIERS, it))
}

fn mentions_total(cell: &str) -> bool {
    words(cell).iter().any(|it| is_total(it))
}

fn is_total(word: &str) -> bool {
    is_among(TOTALS, word) || is_among(OTHER_TOTALS, word)
}

fn words(cell: &str) -> Vec<String> {
    let cell = canonical(cell);
    let words = cell.split(|it: char| !it.is_alphabetic()).filter(|it| !it.is_empty());
    words.map(str::to_lowercase).collect()
}

/// The sums that a total could be, over the lines that have been kept.
#[derive(Default)]
pub(super) struct Totals {
    lines: u64,
    seats: u64,
    standing: u64,
    seats_since_standing: u64,
    places_since_total: u64,
}

impl Totals {
    /// `false` for a total. Warns of a line that is kept but may be one.
    pub(super) fn keeps(&mut self, line: &Line<'_>, warnings: &mut Warnings) -> bool {
        let places = match &line.content {
            Content::Gap => return true,
            Content::Seats { labels, .. } => {
                if let Some(name) = [line.section, line.row].into_iter().find(|it| is_label(it)) {
                    warn_of_name(name, line, warnings);
                }
                self.seats += labels.len() as u64;
                self.seats_since_standing += labels.len() as u64;
                labels.len() as u64
            }
            &Content::Standing { capacity } => {
                let is_total = self.is_total(line, capacity.into(), warnings);
                self.seats_since_standing = 0;
                if is_total {
                    warnings.add(line.number, NOT_USED);
                    self.places_since_total = 0;
                    return false;
                }
                self.standing += u64::from(capacity);
                capacity.into()
            }
        };
        self.lines += 1;
        self.places_since_total += places;
        true
    }

    /// A standing area is a total if its name says so, or if its name and its capacity suggest it.
    fn is_total(&self, line: &Line<'_>, capacity: u64, warnings: &mut Warnings) -> bool {
        let equals_seats = [self.seats, self.seats_since_standing].contains(&capacity);
        let sums = [self.seats + self.standing, self.standing, self.places_since_total];
        if let Some(name) = [line.section, line.zone].into_iter().find(|it| mentions_total(it)) {
            if equals_seats || sums.contains(&capacity) || self.lines > 0 && is_label(name) {
                return true;
            }
            warn_of_name(name, line, warnings);
        } else if equals_seats || self.lines > 1 && capacity == self.seats + self.standing {
            let noun = if equals_seats { "seats" } else { "places" };
            let fix = "delete the line if it is a total";
            warnings.add(line.number, &format!("the capacity equals the {noun} above; {fix}"));
        }
        false
    }
}

fn warn_of_name(name: &str, line: &Line<'_>, warnings: &mut Warnings) {
    let message = format!("{} is put on sale; delete the line if it is a total", quoted(name));
    warnings.add(line.number, &message);
}
