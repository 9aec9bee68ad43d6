//! What people read in place of seat names, such as "Stalls, row C, seat 12".

use std::collections::BTreeMap;

use client_sdk::plan::Plan;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use unicode_normalization::UnicodeNormalization as _;

/// By seat name in Unicode NFC. A seat without an entry is shown by its name.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SeatLabels(BTreeMap<String, String>);

impl SeatLabels {
    pub(super) fn of_plan(plan: &Plan) -> Self {
        let labelled = plan.seats.iter().enumerate().filter(|(_, seat)| !seat.label.is_empty());
        Self(labelled.map(|(at, seat)| (seat.name.nfc().collect(), plan.seat_text(at))).collect())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// `None` for general admission, and for a seat without a label.
    pub fn get(&self, seat: Option<&String>) -> Option<String> {
        let seat = seat.filter(|_| !self.is_empty())?;
        self.0.get(&String::from_iter(seat.nfc())).cloned()
    }

    /// The seat's label, or else its name.
    pub fn text(&self, seat: &String) -> String {
        self.get(Some(seat)).unwrap_or_else(|| seat.clone())
    }

    pub fn texts(&self, seats: &[String]) -> Vec<String> {
        seats.iter().map(|seat| self.text(seat)).collect()
    }

    /// The `seat_labels` of the API: the texts, unless they equal the names.
    pub fn list(&self, seats: &[String]) -> Option<Vec<String>> {
        (!self.is_empty()).then(|| self.texts(seats)).filter(|texts| texts != seats)
    }

    /// Adds `seats` and any `seat_labels` to the details of a history or audit entry.
    pub fn add_to(&self, mut details: Value, seats: &[String]) -> Value {
        details["seats"] = json!(seats);
        if let Some(labels) = self.list(seats) {
            details["seat_labels"] = json!(labels);
        }
        details
    }

    /// Gives these seats the labels that they have in `source`, or none.
    pub(crate) fn copy<'a>(&mut self, source: &Self, seats: impl IntoIterator<Item = &'a String>) {
        for seat in seats {
            let name = String::from_iter(seat.nfc());
            match source.0.get(&name) {
                Some(label) => self.0.insert(name, label.clone()),
                None => self.0.remove(&name),
            };
        }
    }

    pub(crate) fn only<'a>(&self, seats: impl IntoIterator<Item = &'a String>) -> Self {
        let mut part = Self::default();
        part.copy(self, seats);
        part
    }
}
