//! Assigns each series a colour and marker that are consistent across charts.

use std::collections::BTreeSet;

use super::sections::{Section, Series};
use crate::results::Row;

/// Number of colours in the style sheet, and of marker shapes.
const KINDS: usize = 8;

/// Marker paths, centred on the origin.
const SHAPES: [&str; KINDS] = [
    "M-4 0a4 4 0 1 0 8 0a4 4 0 1 0-8 0z",
    "M-3.6-3.6h7.2v7.2h-7.2z",
    "M0-4.6L4.4 3.4h-8.8z",
    "M0-5L5 0L0 5L-5 0z",
    "M0 4.6L4.4-3.4h-8.8z",
    "M-3.6-3.6L3.6 3.6M-3.6 3.6L3.6-3.6",
    "M-4.6 0h9.2M0-4.6v9.2",
    "M-2.4-4.2h4.8L4.8 0L2.4 4.2h-4.8L-4.8 0z",
];

/// The styles of all series of a report.
#[derive(Clone, Debug)]
pub(super) struct Styles<'a> {
    all: Vec<Series<'a>>,
}

impl<'a> Styles<'a> {
    pub(super) fn of(sections: &[Section<'a>]) -> Self {
        let rows = sections.iter().flat_map(|section| section.closed.iter().chain(&section.open));
        let all: BTreeSet<Series<'a>> = rows.copied().map(Series::of).collect();
        Self { all: all.into_iter().collect() }
    }

    fn place(&self, series: Series<'_>) -> usize {
        self.all.iter().position(|known| *known == series).unwrap_or(0)
    }

    /// The CSS class of a series.
    pub(super) fn class(&self, series: Series<'_>) -> String {
        let own = if series.is_ours() { " ours" } else { "" };
        format!("c{}{own}", self.place(series) % KINDS)
    }

    /// The marker of a series. Series that share a colour get different markers.
    pub(super) fn shape(&self, series: Series<'_>) -> &'static str {
        let place = self.place(series);
        SHAPES[(place + place / KINDS) % KINDS]
    }

    /// The system name, plus the calling mode if the system has several.
    pub(super) fn name(&self, series: Series<'_>) -> String {
        let ways = self.all.iter().filter(|known| known.system == series.system).count();
        match ways {
            0 | 1 => series.system.to_owned(),
            _ => format!("{}, {}", series.system, series.caller),
        }
    }

    /// The name of a row's series.
    pub(super) fn name_of(&self, row: &Row) -> String {
        self.name(Series::of(row))
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::row;
    use super::super::sections::sections;
    use super::*;
    use crate::results::Results;

    #[test]
    fn every_series_has_a_distinct_style() {
        let mut results = Results::default();
        for number in 0..40 {
            results.record(row(&format!("system {number:02}"), 1, &[1.0]));
        }
        results.record(row("Seatgrid", 1, &[1.0]));
        let sections = sections(&results);
        let styles = Styles::of(&sections);
        let looks: BTreeSet<(String, &str)> = sections[0]
            .series()
            .into_iter()
            .map(|series| (styles.class(series), styles.shape(series)))
            .collect();
        assert_eq!(looks.len(), 41);
        let first = sections[0].series().into_iter().next().expect("there are some");
        assert_eq!((first.system, styles.class(first).as_str()), ("Seatgrid", "c0 ours"));
    }

    #[test]
    fn the_calling_mode_is_named_only_if_ambiguous() {
        let mut results = Results::default();
        results.record(row("a", 1, &[1.0]));
        results.record(Row { caller: "unary".to_owned(), ..row("a", 1, &[1.0]) });
        results.record(row("b", 1, &[1.0]));
        let sections = sections(&results);
        let styles = Styles::of(&sections);
        let names: Vec<String> =
            sections[0].series().into_iter().map(|series| styles.name(series)).collect();
        assert_eq!(names, ["a, pipeline", "a, unary", "b"]);
    }
}
