//! What an import leaves as it is, but the operator should know of.

use gtfs::sync::Outcome;
use serde::Serialize;

use crate::base::escape;
use crate::base::output::Show;

/// Maximum trips of each kind in table output, besides those with affected bookings.
pub(super) const MAX_LISTED: usize = 20;

#[derive(Debug, Default, Serialize)]
pub(super) struct Notes {
    repeated: Vec<Repeat>,
    pub(super) kept_changes: Vec<KeptChanges>,
    pub(super) other_layout: Vec<OtherLayout>,
    /// Trips that are in the cluster, although the fleet file skips them or has no rule for them.
    outside_fleet: Vec<String>,
}

/// A trip that sells all or some of the legs of another.
#[derive(Debug, Serialize)]
pub(super) struct Repeat {
    trip: String,
    repeats: String,
    /// The first and the last shared stop, unless all are shared.
    #[serde(skip_serializing_if = "Option::is_none")]
    section: Option<[String; 2]>,
}

/// A trip that differs from the feed because the operator has changed it, or it has left a stop.
#[derive(Debug, Serialize)]
pub(super) struct KeptChanges {
    trip: String,
    changes: Vec<String>,
    /// The feed may have made some of them, and `--previous` would tell.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unconfirmed: bool,
}

/// A trip that is on sale with other places than those of its layout.
#[derive(Debug, Serialize)]
pub(super) struct OtherLayout {
    trip: String,
    /// The name of the layout that a swap would give it.
    layout: String,
    /// The operator may have swapped the vehicle, so a swap needs `--discard-changes`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unconfirmed: bool,
}

impl Notes {
    /// Takes the notes out of an outcome.
    pub(super) fn record(&mut self, outcome: &mut Outcome) {
        let trip = &outcome.trip;
        if let Some(repeats) = outcome.repeats.take() {
            let section = outcome.repeated_section.take();
            self.repeated.push(Repeat { trip: trip.clone(), repeats, section });
        }
        if !outcome.kept_changes.is_empty() {
            let changes = std::mem::take(&mut outcome.kept_changes);
            let unconfirmed = outcome.may_be_feed_changes;
            self.kept_changes.push(KeptChanges { trip: trip.clone(), changes, unconfirmed });
        }
        if let Some(layout) = outcome.other_layout.clone() {
            let unconfirmed = outcome.may_be_own_vehicle;
            self.other_layout.push(OtherLayout { trip: trip.clone(), layout, unconfirmed });
        }
        if outcome.outside_fleet {
            self.outside_fleet.push(trip.clone());
        }
    }

    pub(super) fn sort(&mut self) {
        self.repeated.sort_by(|a, b| a.trip.cmp(&b.trip));
        self.kept_changes.sort_by(|a, b| a.trip.cmp(&b.trip));
        self.other_layout.sort_by(|a, b| a.trip.cmp(&b.trip));
        self.outside_fleet.sort();
    }
}

impl Show for Notes {
    fn text(&self) -> String {
        let kept = list(&self.kept_changes, |KeptChanges { trip, changes, .. }| {
            format!("{trip} keeps, unlike the feed: {}", changes.join("; "))
        });
        let unconfirmed = Vec::from_iter(self.kept_changes.iter().filter(|it| it.unconfirmed));
        let unconfirmed = list(&unconfirmed, |it| {
            format!(
                "warning: {} may miss a change in the feed; sync with the last feed that you \
                 imported before 0.5.0 as --previous, or with --discard-changes",
                it.trip
            )
        });
        let layouts = list(&self.other_layout, |OtherLayout { trip, layout, unconfirmed }| {
            let fix = if *unconfirmed {
                "that may be your own swap, so only --sync --swap-vehicles --discard-changes \
                 replaces it"
            } else {
                "--sync --swap-vehicles gives it that one"
            };
            format!("warning: {trip} is on sale with another layout than {layout:?}; {fix}")
        });
        let mut blocks = vec![kept, unconfirmed, layouts];
        blocks.retain(|block| !block.is_empty());
        blocks.join("\n\n")
    }
}

/// One line for each of the first items.
fn list<T>(items: &[T], line: impl Fn(&T) -> String) -> String {
    let mut lines =
        Vec::from_iter(items.iter().take(MAX_LISTED).map(|it| escape::inline(&line(it))));
    if items.len() > MAX_LISTED {
        lines.push(format!("and {} more; `-o json` lists all", items.len() - MAX_LISTED));
    }
    lines.join("\n")
}
