use std::sync::Arc;

use actors::seat_map::{BundleAction, Command, CommandBody, Confirm, Manage};
use node::simulation::new_exchange;
use proto::pb;

use super::*;
use crate::invariant::fixture::{at, hold, id, position};
use crate::invariant::{InvariantChecker, Replaced};
use crate::trips::{coach, trip_id};

const BOOKING: u128 = 2;
const EXCHANGE: u128 = 3;

/// What happens to the step that ends the old booking.
#[derive(Clone, Copy)]
enum Fault {
    /// The coordinator stops before it.
    Stops,
    /// A planted bug: the step is reported as done, but not run.
    Skips,
}

struct Faulty<'a>(&'a Backup, Fault);

impl Trips for Faulty<'_> {
    async fn call(
        &self,
        trip: &TripId,
        bundle: HoldId,
        call: Call,
    ) -> Result<RunPartResponse, Problem> {
        let ends_booking = *trip == trip_id(1)
            && matches!(&call, Call::Run { command, .. } if matches!(
                command.body.manage(),
                Some(Manage::Bundle(step)) if step.action == BundleAction::Confirm
            ));
        match self.1 {
            Fault::Stops if ends_booking => Err(Problem::new(Code::Unavailable, "stopped")),
            Fault::Skips if ends_booking => self.0.call(trip, bundle, Call::Read).await,
            _ => self.0.call(trip, bundle, call).await,
        }
    }
}

/// Exchanges a booking of trip 1 for places on trips 2 and 3, and reports the changes.
fn exchange(fault: Fault) -> (InvariantChecker, Backup) {
    let [old, new @ ..] = [1, 2, 3].map(trip_id);
    let open = || SeatMap::open(at(0), position(1), id(1), &Arc::new(coach(1))).unwrap();
    let mut booked = open();
    let booking = HoldId::from(id(BOOKING));
    let confirm = CommandBody::Confirm(Confirm { hold: booking, fence: None, late: None });
    booked.apply(at(2), position(2), &hold(BOOKING)).unwrap();
    booked.apply(at(3), position(3), &Command { id: id(9), body: confirm }).unwrap();
    let trips =
        Backup::new(new.clone().map(|it| (it, open())).into_iter().chain([(old.clone(), booked)]));

    let bundle = HoldId::from(id(EXCHANGE));
    let part = |trip: &TripId| {
        let best =
            pb::HoldBestRequest { trip_id: trip.to_string(), quantity: 1, ..Default::default() };
        pb::BundlePart { hold: Some(pb::bundle_part::Hold::Best(best)) }
    };
    let request = pb::HoldExchangeRequest {
        bundle_id: bundle.as_bytes().to_vec().into(),
        parts: new.iter().map(part).collect(),
        replaces: vec![pb::ReplacedBooking {
            trip_id: old.to_string(),
            hold_id: booking.as_bytes().to_vec().into(),
            ..Default::default()
        }],
        ..Default::default()
    };
    let request = new_exchange(request, false, false).unwrap();
    coordinator::exchange(&Faulty(&trips, fault), request, true)
        .now_or_never()
        .unwrap()
        .unwrap_err();

    let mut checker = InvariantChecker::default();
    let replaces = &[Replaced { trip: old, hold: booking, places: None }];
    check(&mut checker, &Observation::ExchangeRequested { bundle, trips: &new, replaces }).unwrap();
    for change in &trips.take_changes() {
        check(&mut checker, &Observation::Emitted { trip: &change.trip, change }).unwrap();
    }
    (checker, trips)
}

/// What `exchange_sides` says about an observation.
fn check(checker: &mut InvariantChecker, observation: &Observation<'_>) -> Result<(), String> {
    let violations = checker.observe(0, observation);
    violations
        .into_iter()
        .find(|it| it.invariant == "exchange_sides")
        .map_or(Ok(()), |it| Err(it.what))
}

fn check_backup(checker: &mut InvariantChecker, backup: &Backup) -> Result<(), String> {
    backup.recover_exchanges();
    check(checker, &Observation::BackupRecovered { changes: &backup.take_changes() })
}

#[test]
fn a_backup_in_the_midst_of_a_confirm_has_one_side_after_its_recovery() {
    let (mut checker, backup) = exchange(Fault::Stops);
    check_backup(&mut checker, &backup).unwrap();
    // The recovery of a backup does not complete the exchange in the cluster.
    assert!(check(&mut checker, &Observation::Settled).unwrap_err().contains("half done"));
}

#[test]
fn a_confirm_that_keeps_the_old_booking_is_found() {
    let (mut checker, backup) = exchange(Fault::Skips);
    assert!(check_backup(&mut checker, &backup).unwrap_err().starts_with("in a backup"));
    assert!(check(&mut checker, &Observation::Settled).unwrap_err().contains("half done"));
}
