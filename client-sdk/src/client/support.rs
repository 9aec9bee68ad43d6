//! Keeps requests from nodes that would silently ignore some of their fields.

use proto::ids::TripId;
use proto::methods::Method;
use proto::pb;
use proto::pb::management_client::ManagementClient;
use proto::pb::pipeline_command::Command;

use crate::client::Client;
use crate::client::reads::TripView;
use crate::client::unary::Target;
use crate::error::Error;

/// The cluster version from which a trip knows how far it has come.
const PROGRESS_VERSION: u32 = 7;

impl Client {
    /// Fails if the trip's leader predates cluster version 4, which also added `ListBlocks`. A newer
    /// node refuses `field` itself until that version is active.
    pub(super) async fn require_support(&self, trip: &TripId, field: &str) -> Result<(), Error> {
        let probe = |target: Target| async move {
            if target.node.supports_version_4.get().is_some() {
                return Ok(true);
            }
            let request = pb::ListBlocksRequest {
                trip_id: trip.to_string(),
                page_size: 1,
                ..Default::default()
            };
            match ManagementClient::new(target.channel.clone())
                .list_blocks(target.request(request))
                .await
            {
                Err(status) if status.code() == tonic::Code::Unimplemented => Ok(false),
                Err(status) => Err(status),
                Ok(_) => {
                    target.node.supports_version_4.get_or_init(|| ());
                    Ok(true)
                }
            }
        };
        // Boxed to keep the future of every other command small.
        match Box::pin(self.shared.unary(Method::ListBlocks, self.shard_of(trip), probe)).await {
            Ok(false) => Err(Error::invalid(field, format!("{field} needs cluster version 4"))),
            // An earlier call with the same id may have executed.
            Err(error) if error.is_retryable() => {
                Err(Error::Unknown { message: error.to_string() })
            }
            // The request itself reports a missing trip or permission.
            _ => Ok(()),
        }
    }

    /// Fails if the trip's shard is below cluster version 7. Its leader may then be a node that
    /// would ignore `field`.
    pub(super) async fn require_progress(&self, trip: &TripId, field: &str) -> Result<(), Error> {
        match Box::pin(self.trip(trip, TripView::default())).await {
            Ok(found) if found.cluster_version < PROGRESS_VERSION => Err(lacks_progress(field)),
            // An earlier call with the same id may have executed.
            Err(error) if error.is_retryable() => {
                Err(Error::Unknown { message: error.to_string() })
            }
            // The request itself reports a missing trip or permission.
            _ => Ok(()),
        }
    }
}

pub(super) fn lacks_progress(field: &str) -> Error {
    Error::invalid(field, format!("{field} needs cluster version {PROGRESS_VERSION}"))
}

/// A field of the update that needs cluster version 7.
pub(super) fn progress_field(update: &pb::TripUpdate) -> Option<&'static str> {
    let fields = [
        ("departed_stops", update.departed_stops.is_some()),
        ("keep_past_departures", update.keep_past_departures),
        ("shorten_rides", update.shorten_rides),
    ];
    fields.into_iter().find(|(_, is_set)| *is_set).map(|(name, _)| name)
}

/// A field of the command that needs cluster version 4.
pub(super) fn newer_field(command: &Command) -> Option<&'static str> {
    macro_rules! of_hold {
        ($hold:ident) => {
            stop_field(&$hold.from_stop, &$hold.to_stop)
                .or(class_field(&$hold.fare_class, $hold.cheapest_class))
                .or($hold.override_rules.then_some("override_rules"))
        };
    }
    match command {
        Command::Hold(r) => of_hold!(r),
        Command::HoldBest(r) => of_hold!(r).or(r.split_seats.then_some("split_seats")),
        Command::HoldQuantity(r) => of_hold!(r),
        Command::Cancel(r) => (r.fence != 0).then_some("fence"),
        Command::Batch(r) => r.commands.iter().find_map(|part| newer_field(part.command.as_ref()?)),
        _ => None,
    }
}

pub(super) fn stop_field(from: &str, to: &str) -> Option<&'static str> {
    if from.is_empty() { (!to.is_empty()).then_some("to_stop") } else { Some("from_stop") }
}

pub(super) fn class_field(class: &str, cheapest: bool) -> Option<&'static str> {
    if class.is_empty() { cheapest.then_some("cheapest_class") } else { Some("fare_class") }
}

/// A selection rule that is on, or the units of a layout.
pub(super) fn selection_field(
    rules: Option<pb::SaleRules>,
    layout: Option<&pb::Layout>,
) -> Option<&'static str> {
    let rules = rules.unwrap_or_default();
    let mut places = layout.into_iter().flat_map(|layout| &layout.rows).flat_map(|row| &row.places);
    let units = places.any(|place| place.unit != 0).then_some("unit");
    let whole_units = rules.whole_units.then_some("whole_units");
    whole_units.or(rules.no_single_gaps.then_some("no_single_gaps")).or(units)
}
