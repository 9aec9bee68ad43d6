//! Tells the lines that add up other lines from seats and standing areas.

use super::cells::{bad_cell, is_among};
use super::line::{Content, Line};
use super::warnings::{Warnings, quoted};
use crate::builder::canonical;
use crate::cursor::{ParseError, Place};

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

/// A standing area with one of these in its name is no total.
const STANDING: &str = "standing ga admission stehplatz stehplätze debout staanplaatsen";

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
    /// The seats that are listed and not for sale. A total may count them or not.
    blocked: u64,
    /// The standing areas that are kept, and that nothing marks as such.
    unmarked: Vec<Area>,
}

struct Area {
    name: String,
    line: u32,
    capacity: u64,
    /// Why it may be a total of the lines above.
    doubt: Option<&'static str>,
}

impl Totals {
    /// `false` for a total. Warns of a line that is kept but may be one.
    pub(super) fn keeps(&mut self, line: &Line<'_>, warnings: &mut Warnings) -> bool {
        let places = match &line.content {
            Content::Gap => return true,
            Content::Seats { labels, mark } => {
                if mark.is_blocked {
                    self.blocked += labels.len() as u64;
                }
                if let Some(name) = [line.section, line.row].into_iter().find(|it| is_label(it)) {
                    warn_of_name(name, line, warnings);
                }
                self.seats += labels.len() as u64;
                self.seats_since_standing += labels.len() as u64;
                labels.len() as u64
            }
            &Content::Standing { capacity, is_marked } => {
                let is_total = self.is_total(line, capacity.into(), warnings);
                if !is_total && !is_marked {
                    self.note_unmarked(line, capacity.into());
                }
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
        let is_marked = matches!(line.content, Content::Standing { is_marked: true, .. });
        if let Some(name) = [line.section, line.zone].into_iter().find(|it| mentions_total(it)) {
            if equals_seats || sums.contains(&capacity) || self.lines > 0 && is_label(name) {
                return true;
            }
            warn_of_name(name, line, warnings);
        } else if !is_marked
            && (equals_seats || self.lines > 1 && capacity == self.seats + self.standing)
        {
            let noun = if equals_seats { "seats" } else { "places" };
            let fix = "delete the line if it is a total";
            warnings.add(line.number, &format!("the capacity equals the {noun} above; {fix}"));
        }
        false
    }

    fn note_unmarked(&mut self, line: &Line<'_>, capacity: u64) {
        let names = [line.section, line.zone];
        let all_words = Vec::from_iter(names.into_iter().flat_map(words));
        if all_words.iter().any(|it| is_among(STANDING, it)) {
            return;
        }
        // `General` alone is a usual name for general admission.
        let is_summary = !all_words.is_empty()
            && all_words != ["general"]
            && all_words.iter().all(|it| is_among(QUALIFIERS, it));
        let doubt = if [self.seats, self.seats_since_standing].contains(&capacity) {
            Some("its capacity equals the seats above")
        } else if self.lines > 1 && capacity == self.seats + self.standing {
            Some("its capacity equals the places above")
        } else if is_summary || names.into_iter().any(mentions_total) {
            Some("its name says so")
        } else {
            None
        };
        let name = names.into_iter().find(|it| !it.is_empty()).unwrap_or_default().to_owned();
        self.unmarked.push(Area { name, line: line.number, capacity, doubt });
    }

    /// Refuses a standing area that may be a total of the other lines, wherever it is listed.
    pub(super) fn check(&self) -> Result<(), ParseError> {
        for Area { name, line, capacity, doubt } in &self.unmarked {
            let others = self.seats + self.standing - capacity;
            // Two standing areas of one size are usual.
            let is_sum = (self.seats > 0 || self.lines > 2)
                && [self.seats, others]
                    .iter()
                    .any(|it| [*it, it - self.blocked].contains(capacity));
            let cause = match doubt {
                Some(cause) if self.lines > 1 => cause,
                _ if is_sum => "its capacity equals the other places",
                _ => continue,
            };
            let why = format!(
                "may be a total, because {cause}; delete the line, or write GA as its seat to sell \
                it"
            );
            return Err(bad_cell("standing area", name, &why, &Place::Line(*line)));
        }
        Ok(())
    }
}

fn warn_of_name(name: &str, line: &Line<'_>, warnings: &mut Warnings) {
    let message = format!("{} is put on sale; delete the line if it is a total", quoted(name));
    warnings.add(line.number, &message);
}
