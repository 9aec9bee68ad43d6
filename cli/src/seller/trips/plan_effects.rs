//! What the plan of an update lists for fare classes, units and waiting parties.

use client_sdk::pb;
use serde::Serialize;

use crate::base::output::{Table, table};
use crate::base::value;
use crate::seller::inventory::class::ClassView;
use crate::seller::sales::hold_view::HoldView;

#[derive(Debug, Serialize)]
pub(crate) struct Effects {
    classes: Vec<Class>,
    units: Vec<Unit>,
    waitlist: Vec<Party>,
}

#[derive(Debug, Serialize)]
struct Class {
    old_class: ClassView,
    new_class: Option<ClassView>,
    needs_force: bool,
}

#[derive(Debug, Serialize)]
struct Unit {
    #[serde(flatten)]
    hold: HoldView,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    seat_labels: Vec<String>,
    unsellable_seats: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unsellable_seat_labels: Vec<String>,
    needs_force: bool,
}

#[derive(Debug, Serialize)]
struct Party {
    hold: String,
    buyer: String,
    quantity: u32,
    drop_reason: Option<String>,
    needs_force: bool,
}

impl Effects {
    pub(crate) fn new(
        classes: Vec<pb::ClassCarryOver>,
        units: Vec<pb::UnitChange>,
        waitlist: Vec<pb::WaitlistChange>,
    ) -> Self {
        let classes = classes.into_iter().map(|one| Class {
            old_class: one.old_class.unwrap_or_default().into(),
            new_class: one.new_class.map(Into::into),
            needs_force: one.needs_force,
        });
        let units = units.into_iter().map(|one| Unit {
            hold: one.hold.unwrap_or_default().into(),
            seat_labels: one.seat_labels,
            unsellable_seats: one.unsellable_seats,
            unsellable_seat_labels: one.unsellable_seat_labels,
            needs_force: one.needs_force,
        });
        let waitlist = waitlist.into_iter().map(|one| Party {
            hold: value::id_text(&one.hold_id),
            buyer: one.buyer_id,
            quantity: one.quantity,
            drop_reason: (!one.drop_reason.is_empty()).then_some(one.drop_reason),
            needs_force: one.needs_force,
        });
        Self { classes: classes.collect(), units: units.collect(), waitlist: waitlist.collect() }
    }

    pub(crate) fn tables(&self) -> [Table; 3] {
        [self.class_table(), self.unit_table(), self.waitlist_table()]
    }

    fn class_table(&self) -> Table {
        let describe = |class: &ClassView| match class.zone.as_str() {
            "" => format!("limit {}", class.limits()),
            zone => format!("{zone}: limit {}", class.limits()),
        };
        let mut table = table(["CLASS", "BEFORE", "AFTER"]);
        for Class { old_class, new_class, needs_force } in &self.classes {
            let after = match new_class {
                Some(new) if *needs_force => {
                    format!("{} (loses a limit or its sale window)", describe(new))
                }
                Some(new) => describe(new),
                None => "ends with its zone".to_owned(),
            };
            table.add_row([&old_class.name, &describe(old_class), &after]);
        }
        table
    }

    fn unit_table(&self) -> Table {
        let mut table = table(["HOLD", "BUYER", "TABLE OR COMPARTMENT", "CANNOT BE SOLD"]);
        for Unit { hold, unsellable_seats, unsellable_seat_labels, needs_force, .. } in &self.units
        {
            let what = if *needs_force { "no longer its own" } else { "not filled" }.to_owned();
            let seats = labels_or(unsellable_seat_labels, unsellable_seats.join(" "));
            table.add_row([&hold.name(), &hold.buyer, &what, &seats]);
        }
        table
    }

    fn waitlist_table(&self) -> Table {
        let mut table = table(["WAITING", "BUYER", "PLACES", "AFTER"]);
        for Party { hold, buyer, quantity, drop_reason, .. } in &self.waitlist {
            let after = drop_reason
                .as_ref()
                .map_or("gets an offer".to_owned(), |why| format!("dropped: {why}"));
            table.add_row([hold, buyer, &quantity.to_string(), &after]);
        }
        table
    }
}

/// The labels of seats, or `names` if they have none. Seats of one row are joined, as in
/// `Stalls, row C, seats 4, 5; Circle, row A, seat 1`.
pub(crate) fn labels_or(labels: &[String], names: String) -> String {
    if labels.is_empty() {
        return names;
    }
    let labels = Vec::from_iter(labels.iter().map(|it| (it, it.rsplit_once(", seat "))));
    let rows = labels.chunk_by(|(_, a), (_, b)| a.zip(*b).is_some_and(|(a, b)| a.0 == b.0));
    let texts = rows.map(|seats| match seats {
        [(_, Some((row, _))), _, ..] => {
            let numbers = seats.iter().filter_map(|(_, parts)| Some(parts.as_ref()?.1));
            format!("{row}, seats {}", Vec::from_iter(numbers).join(", "))
        }
        _ => seats[0].0.clone(),
    });
    Vec::from_iter(texts).join("; ")
}
