//! Gives new trips their fare classes, and finds the classes that a split or merge would bypass.
//!
//! A trip that is to get classes is opened with a sale that never starts. That start also marks it
//! for the next import, if this one is interrupted.

use client_sdk::ids::TripId;
use client_sdk::pb::{self, Code, Problem};
use client_sdk::{DeleteTrip, Error, SetClasses, UpdateTrip};

use super::{Import, Importer, hash};

/// 9000-01-01T00:00:01Z. Trips store it, so it must not change.
const PENDING_MS: u64 = 221_845_392_001_000;

/// The rules of a trip that waits for its classes.
pub(super) fn pending_rules(rules: pb::SaleRules) -> pb::SaleRules {
    pb::SaleRules { sale_opens_at_ms: PENDING_MS, sale_closes_at_ms: 0, ..rules }
}

pub(super) fn are_pending(rules: Option<pb::SaleRules>) -> bool {
    rules.is_some_and(|rules| rules.sale_opens_at_ms == PENDING_MS)
}

impl Import<'_> {
    /// Refuses a template that cannot apply to every trip.
    pub(super) fn check_classes(&self) -> Result<(), Error> {
        for class in &self.classes {
            let zone = &class.zone;
            let cause = if class.legs.is_some() {
                "it names legs, but the trips of a feed have different ones".to_owned()
            } else if !zone.is_empty() && !self.layout.zones.iter().any(|it| it.name == *zone) {
                format!("the layout has no zone {zone:?}")
            } else {
                continue;
            };
            let message = format!("cannot use the class {:?}: {cause}", class.name);
            return Err(Problem::new(Code::InvalidArgument, message).into());
        }
        Ok(())
    }

    /// A hash of the layout and the classes of new trips.
    pub(super) fn template_hash(&self) -> u64 {
        let classes = self.classes.iter().map(|it| {
            let window = [it.opens_at, it.closes_at].map(|at| at.map(|at| at.as_unix_ms()));
            let flags = (it.unlimited, it.nested, it.closed, it.remove);
            (&it.name, &it.zone, it.limit, it.rank, flags, window)
        });
        hash(&(format!("{:?}", self.layout), Vec::from_iter(classes)))
    }
}

impl Importer<'_> {
    pub(super) async fn set_classes(&self, trip: &TripId) -> Result<(), Error> {
        let mut classes = self.import.classes.clone();
        classes.iter_mut().for_each(|class| class.trip = trip.clone());
        self.client.set_classes(SetClasses::new(trip, classes).replace(true)).await.map(drop)
    }

    /// Completes a trip that was just opened, or deletes it if the cluster refuses the classes.
    pub(super) async fn start_sale(
        &self,
        trip: &TripId,
        rules: pb::SaleRules,
    ) -> Result<(), Error> {
        let set = self.set_classes(trip).await;
        if matches!(set, Err(Error::Invalid(_) | Error::Refused(_))) {
            self.client.delete_trip(DeleteTrip::new(trip)).await?;
        }
        set?;
        let update = pb::TripUpdate { rules: Some(rules), ..Default::default() };
        self.client.update_trip(UpdateTrip::new(trip, update)).await.map(drop)
    }
}

/// One line for each class of `old` that the trip `successor` does not sell in the same way. Limits
/// of single legs never pass to another trip.
pub(super) fn losses(old: &[pb::FareClass], new: &[pb::FareClass], successor: &str) -> Vec<String> {
    let is_kept = |was: &pb::FareClass| {
        let same = |is: &pb::FareClass| {
            (&was.name, &was.zone, was.limit, was.closed)
                == (&is.name, &is.zone, is.limit, is.closed)
        };
        !differs_by_leg(was) && new.iter().any(same)
    };
    old.iter().filter(|it| !is_kept(it)).map(|it| loss(it, successor)).collect()
}

/// Like [`losses`], for a successor that gets the import's classes.
pub(super) fn losses_to_new_trip(
    old: &[pb::FareClass],
    import: &Import<'_>,
    successor: &str,
) -> Vec<String> {
    let new = import.classes.iter().map(|it| pb::FareClass {
        name: it.name.clone(),
        zone: it.zone.clone(),
        limit: it.limit,
        closed: it.closed == Some(true),
        ..Default::default()
    });
    losses(old, &Vec::from_iter(new), successor)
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
    format!("limits of class {}{zone}: not passed on to {successor}", class.name)
}
