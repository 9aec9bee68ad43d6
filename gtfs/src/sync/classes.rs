//! Gives new trips their fare classes, and finds the classes that a split or merge would bypass.
//!
//! A trip that is to get classes is opened with a sale that never starts. That start also marks it
//! for the next import, if this one is interrupted.

use client_sdk::ids::TripId;
use client_sdk::pb;
use client_sdk::{DeleteTrip, Error, SetClass, SetClasses, UpdateTrip};

use super::{Importer, hash};

/// 9000-01-01T00:00:01Z. Trips store it, so it must not change.
const PENDING_MS: u64 = 221_845_392_001_000;

/// The limits of a node.
const MAX_ENTRIES: usize = 256;
const MAX_NAME_BYTES: usize = 32;

/// The rules of a trip that waits for its classes.
pub(super) fn pending_rules(rules: pb::SaleRules) -> pb::SaleRules {
    pb::SaleRules { sale_opens_at_ms: PENDING_MS, sale_closes_at_ms: 0, ..rules }
}

pub(super) fn are_pending(rules: Option<pb::SaleRules>) -> bool {
    rules.is_some_and(|rules| rules.sale_opens_at_ms == PENDING_MS)
}

/// Refuses classes that cannot apply to every trip with this layout.
pub(super) fn check(classes: &[SetClass], layout: &pb::Layout) -> Result<(), String> {
    for (at, class) in classes.iter().enumerate() {
        if let Some(cause) = find_mistake(class, &classes[..at], layout) {
            return Err(format!("cannot use the class {:?}: {cause}", class.name));
        }
    }
    Ok(())
}

pub(super) fn hash_all(classes: &[SetClass]) -> u64 {
    let classes = classes.iter().map(|it| {
        let flags = (it.unlimited, it.nested, it.closed, it.remove);
        (&it.name, &it.zone, it.limit, it.rank, flags, window_ms(it))
    });
    hash(&Vec::from_iter(classes))
}

/// Anticipates the node's checks, so that a sync does not shorten a trip and then fail to open the
/// one that takes over.
fn find_mistake(class: &SetClass, earlier: &[SetClass], layout: &pb::Layout) -> Option<String> {
    let SetClass { name, zone, .. } = class;
    let [opens, closes] = window_ms(class);
    let overlaps = |it: &SetClass| {
        it.name == *name && (it.zone == *zone || it.zone.is_empty() || zone.is_empty())
    };
    Some(if class.legs.is_some() {
        "it names legs, but the trips of a feed have different ones".into()
    } else if !zone.is_empty() && !layout.zones.iter().any(|it| it.name == *zone) {
        format!("the layout has no zone {zone:?}")
    } else if !(1..=MAX_NAME_BYTES).contains(&name.len()) {
        format!("a name has 1 to {MAX_NAME_BYTES} bytes")
    } else if name.trim() != name.as_str() || name.contains(char::is_control) {
        "its name has a control character, or a space at either end".into()
    } else if class.remove {
        "a new trip has no class to remove".into()
    } else if class.unlimited && class.limit.is_some() {
        "it is unlimited and has a limit".into()
    } else if closes != 0 && closes <= opens {
        "it would close before it opens".into()
    } else if earlier.iter().any(overlaps) {
        "it is listed twice for one zone".into()
    } else if earlier.len() >= MAX_ENTRIES {
        format!("a trip has at most {MAX_ENTRIES} entries")
    } else {
        return None;
    })
}

fn window_ms(class: &SetClass) -> [u64; 2] {
    [class.opens_at, class.closes_at].map(|at| at.map_or(0, |at| at.as_unix_ms()))
}

impl Importer<'_> {
    pub(super) async fn set_classes(
        &self,
        trip: &TripId,
        classes: &[SetClass],
    ) -> Result<(), Error> {
        let mut classes = classes.to_vec();
        classes.iter_mut().for_each(|class| class.trip = trip.clone());
        self.client.set_classes(SetClasses::new(trip, classes).replace(true)).await.map(drop)
    }

    /// Completes a trip that was just opened, or deletes it if the cluster refuses the classes.
    pub(super) async fn start_sale(
        &self,
        trip: &TripId,
        rules: pb::SaleRules,
        classes: &[SetClass],
    ) -> Result<(), Error> {
        let set = self.set_classes(trip, classes).await;
        if matches!(set, Err(Error::Invalid(_) | Error::Refused(_))) {
            self.client.delete_trip(DeleteTrip::new(trip)).await?;
        }
        set?;
        let update = pb::TripUpdate::of_all_rules(rules);
        self.client.update_trip(UpdateTrip::new(trip, update)).await.map(drop)
    }
}

/// One line for each class of `old` that the trip `successor` does not sell in the same way. Limits
/// of single legs never pass to another trip.
pub(super) fn losses(old: &[pb::FareClass], new: &[pb::FareClass], successor: &str) -> Vec<String> {
    let terms = |it: &pb::FareClass| {
        (it.limit, it.rank, it.nested, it.closed, it.opens_at_ms, it.closes_at_ms)
    };
    let is_kept = |was: &pb::FareClass| {
        let same = |is: &pb::FareClass| {
            (&was.name, &was.zone, terms(was)) == (&is.name, &is.zone, terms(is))
        };
        !differs_by_leg(was) && new.iter().any(same)
    };
    old.iter().filter(|it| !is_kept(it)).map(|it| loss(it, successor)).collect()
}

/// Like [`losses`], for a successor that is opened with `classes`.
pub(super) fn losses_to_new_trip(
    old: &[pb::FareClass],
    classes: &[SetClass],
    successor: &str,
) -> Vec<String> {
    let mut new = Vec::<pb::FareClass>::new();
    for class in classes {
        let namesake = new.iter().find(|it| it.name == class.name).map(|it| it.rank);
        let dearest = new.iter().map(|it| it.rank.saturating_add(1)).max();
        let [opens_at_ms, closes_at_ms] = window_ms(class);
        new.push(pb::FareClass {
            name: class.name.clone(),
            zone: class.zone.clone(),
            limit: class.limit,
            rank: class.rank.or(namesake).or(dearest).unwrap_or(1),
            nested: class.nested == Some(true),
            closed: class.closed == Some(true),
            opens_at_ms,
            closes_at_ms,
            ..Default::default()
        });
    }
    losses(old, &new, successor)
}

/// The limits and closures of single legs, by the stops at which those start.
pub(super) fn describe_legs(class: &pb::FareClass, stops: &[pb::Stop]) -> String {
    let from = |leg: u32| stops.get(leg as usize).map_or("", |stop| stop.name.as_str());
    let limits = class.leg_limits.iter().map(|it| format!("{} from {}", it.limit, from(it.leg)));
    let closures = class.closed_legs.iter().map(|&leg| format!("closed from {}", from(leg)));
    let legs = Vec::from_iter(limits.chain(closures)).join(", ");
    format!("class {} on single legs: {}", class.name, if legs.is_empty() { "none" } else { &legs })
}

fn differs_by_leg(class: &pb::FareClass) -> bool {
    !class.leg_limits.is_empty() || !class.closed_legs.is_empty()
}

fn loss(class: &pb::FareClass, successor: &str) -> String {
    let zone = if class.zone.is_empty() { String::new() } else { format!(" in {}", class.zone) };
    format!("settings of class {}{zone}: not passed on to {successor}", class.name)
}
