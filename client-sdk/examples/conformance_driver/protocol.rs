//! The driver's requests and errors.

use std::time::Duration;

use seatgrid_client_sdk::ids::{CommandId, HoldId, InvalidId, TripId};
use seatgrid_client_sdk::layout::LayoutError;
use seatgrid_client_sdk::{Error, Held, Position, code, new_hold_id, pb};
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

use crate::exchanges::Replaced;
use crate::manage::BatchSwap;
use crate::rides::{NewBlock, StopPatch};

pub(crate) type Result<T> = std::result::Result<T, OperationError>;

/// The fields of all operations.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Request {
    pub(crate) id: u64,
    pub(crate) op: String,
    pub(crate) client: String,
    #[serde(alias = "guard", alias = "watch", alias = "tail", alias = "consumer")]
    pub(crate) name: String,

    pub(crate) endpoints: Vec<String>,
    pub(crate) deadline_ms: Option<u64>,
    pub(crate) attempt_timeout_ms: Option<u64>,
    pub(crate) close_timeout_ms: Option<u64>,
    pub(crate) keep: bool,
    pub(crate) window: Option<usize>,
    pub(crate) ca_file: Option<String>,
    pub(crate) cert_file: Option<String>,
    pub(crate) key_file: String,
    pub(crate) token: Option<String>,

    trip: String,
    pub(crate) rows: Vec<Vec<String>>,
    pub(crate) layout_file: Option<String>,
    pub(crate) standing: Option<u32>,
    pub(crate) stops: Vec<String>,
    pub(crate) prefix: String,

    #[serde(alias = "bundle_id")]
    hold_id: Option<String>,
    command_id: Option<String>,
    pub(crate) final_refusal: bool,
    pub(crate) seats: Vec<String>,
    pub(crate) buyer: String,
    pub(crate) legs: Option<(u16, u16)>,
    ttl_ms: Option<u64>,
    pub(crate) reference: String,
    pub(crate) zone: String,
    pub(crate) quantity: u32,
    pub(crate) adjacent: bool,
    pub(crate) fence: Option<u64>,
    pub(crate) give: Vec<String>,
    pub(crate) take: Vec<String>,
    pub(crate) auto_extend_ms: Option<u64>,
    pub(crate) from_stop: String,
    pub(crate) to_stop: String,

    pub(crate) fare_class: String,
    pub(crate) cheapest_class: bool,
    pub(crate) override_rules: bool,
    pub(crate) split_seats: bool,
    pub(crate) units: Vec<Vec<String>>,
    pub(crate) whole_units: bool,
    pub(crate) no_single_gaps: bool,
    pub(crate) names: Vec<String>,
    pub(crate) limit: Option<u32>,
    pub(crate) rank: Option<u32>,
    pub(crate) nested: Option<bool>,
    trips: Vec<String>,
    pub(crate) season: String,
    #[serde(alias = "names_id", deserialize_with = "hex")]
    pub(crate) if_names: u64,

    pub(crate) departures_ms: Vec<u64>,
    pub(crate) departed_stops: Option<u32>,
    pub(crate) keep_past_departures: bool,
    pub(crate) shorten_rides: bool,
    pub(crate) not_departed: bool,
    pub(crate) ran: bool,

    pub(crate) displace: bool,
    pub(crate) force: bool,
    pub(crate) displaced: bool,
    pub(crate) stop_patches: Vec<StopPatch>,
    pub(crate) block: Option<NewBlock>,
    pub(crate) unblock: Vec<String>,
    pub(crate) other_zones: Vec<(String, String)>,
    pub(crate) if_revision: u64,

    pub(crate) replaces: Vec<Replaced>,
    pub(crate) take_blocked: bool,
    pub(crate) to_trips: Vec<String>,
    pub(crate) all: bool,
    pub(crate) hold_ids: Vec<String>,
    pub(crate) dry_run: bool,
    pub(crate) after_ms: u64,
    pub(crate) before_ms: u64,

    pub(crate) holds: Vec<Vec<String>>,
    pub(crate) swaps: Vec<BatchSwap>,
    pub(crate) block_id: String,
    pub(crate) action: String,
    pub(crate) channel: String,

    after: Option<(u32, u64)>,
    pub(crate) max_outage_ms: Option<u64>,
    pub(crate) from_version: u64,
    pub(crate) incarnation: u64,
    pub(crate) start: String,
    pub(crate) offsets: Option<Vec<(u32, u64)>>,
    pub(crate) group: String,
    pub(crate) lease_ms: u64,
    pub(crate) max_changes: Option<u32>,
    pub(crate) shard: u32,
}

fn hex<'de, D: Deserializer<'de>>(json: D) -> std::result::Result<u64, D::Error> {
    u64::from_str_radix(&String::deserialize(json)?, 16).map_err(serde::de::Error::custom)
}

pub(crate) fn names_json(names_id: u64) -> Value {
    format!("{names_id:016x}").into()
}

impl Request {
    pub(crate) fn trip(&self) -> Result<TripId> {
        Ok(TripId::new(&self.trip)?)
    }

    pub(crate) fn trips(&self) -> Result<Vec<TripId>> {
        self.trips.iter().map(|trip| Ok(TripId::new(trip)?)).collect()
    }

    /// The given id, or a new one.
    pub(crate) fn hold_id(&self) -> Result<HoldId> {
        Ok(self.given_hold_id()?.unwrap_or_else(new_hold_id))
    }

    pub(crate) fn given_hold_id(&self) -> Result<Option<HoldId>> {
        Ok(self.hold_id.as_deref().map(str::parse).transpose()?)
    }

    pub(crate) fn after(&self) -> Option<Position> {
        self.after.map(|(shard, index)| pb::Position { shard, index }.into())
    }

    pub(crate) fn command_id(&self) -> Result<Option<CommandId>> {
        Ok(self.command_id.as_deref().map(str::parse).transpose()?)
    }

    pub(crate) fn ttl(&self) -> Option<Duration> {
        self.ttl_ms.map(Duration::from_millis)
    }

    pub(crate) fn unsupported(&self) -> OperationError {
        OperationError::Driver(format!("unknown operation {}", self.op))
    }
}

/// Gives a command the request's `command_id`, if there is one.
macro_rules! with_id {
    ($request:expr, $command:expr) => {{
        let mut command = $command;
        if let Some(id) = $request.command_id()? {
            command.id = id.into();
        }
        command
    }};
}
pub(crate) use with_id;

pub(crate) enum OperationError {
    Sdk(Error),
    Layout(LayoutError),
    Driver(String),
}

impl From<Error> for OperationError {
    fn from(error: Error) -> Self {
        Self::Sdk(error)
    }
}

impl From<InvalidId> for OperationError {
    fn from(error: InvalidId) -> Self {
        Self::Sdk(error.into())
    }
}

impl From<LayoutError> for OperationError {
    fn from(error: LayoutError) -> Self {
        Self::Layout(error)
    }
}

impl OperationError {
    pub(crate) fn to_json(&self) -> Value {
        let error = match self {
            Self::Sdk(error) => error,
            Self::Layout(error) => return layout_error_json(error),
            Self::Driver(text) => return json!({ "kind": "driver", "code": "", "message": text }),
        };
        let mut fields = match error {
            Error::Refused(refusal) => json!({
                "kind": "refused",
                "field": refusal.field.as_deref().unwrap_or_default(),
                "blocking": Vec::from_iter(refusal.blocking.iter().map(|it| &it.seat)),
                "alternatives": refusal.alternatives,
                "requested": refusal.requested,
                "available": refusal.available,
                "superseded": refusal.superseded,
                "is_final": refusal.is_final,
                "next_class": refusal.next_class.as_deref().unwrap_or_default(),
                "trip": refusal.trip.as_ref().map_or("", TripId::as_str),
            }),
            Error::Invalid(invalid) => json!({ "kind": "invalid", "field": invalid.field }),
            Error::Overloaded { .. } => json!({ "kind": "overloaded" }),
            Error::Unavailable { .. } => json!({ "kind": "unavailable" }),
            Error::DeadlineExceeded { .. } => json!({ "kind": "deadline_exceeded" }),
            Error::Unknown { .. } => json!({ "kind": "unknown" }),
            Error::CursorExpired { .. } => json!({ "kind": "cursor_expired" }),
            _ => json!({ "kind": "internal" }),
        };
        fields["code"] = code::meaning(error.code()).name.into();
        fields["message"] = error.to_string().into();
        fields["replayed"] = error.is_replayed().into();
        fields
    }
}

fn layout_error_json(error: &LayoutError) -> Value {
    json!({
        "kind": "invalid",
        "code": "INVALID_LAYOUT",
        "field": "layout",
        "message": error.to_string(),
        "line": error.at.line.unwrap_or(0),
        "column": error.at.column.unwrap_or(0),
        "path": error.at.path.as_deref().unwrap_or_default(),
    })
}

pub(crate) fn held_json(held: &Held) -> Value {
    json!({
        "hold_id": held.hold.to_string(),
        "fence": held.fence.get(),
        "expires_at_ms": held.expires_at.as_unix_ms(),
        "seats": held.seats,
        "position": position_json(held.position),
    })
}

pub(crate) fn position_json(position: Position) -> Value {
    json!([position.shard.get(), position.log.packed()])
}

pub(crate) fn legs_json(legs: Option<pb::Legs>) -> Value {
    json!(legs.map(|legs| [legs.from, legs.to]))
}

pub(crate) fn segments_json(segments: &[pb::SeatSegment]) -> Value {
    let segment = |it: &pb::SeatSegment| {
        let mut fields = json!({ "seats": it.seats, "legs": legs_json(it.legs) });
        if it.quantity > 0 {
            fields["zone"] = it.zone.as_str().into();
            fields["quantity"] = it.quantity.into();
        }
        fields
    };
    segments.iter().map(segment).collect()
}
