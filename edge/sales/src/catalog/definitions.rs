//! A copy of each show's trip, from which the trip can be opened again after a restore.

use std::collections::HashMap;

use base::error::Result;
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Executor, Store, Transaction, row, sql};
use base::time::Time;
use client_sdk::ids::TripId;
use client_sdk::{TripView, pb};
use serde::{Deserialize, Serialize};

use super::shows;
use super::sync;
use crate::app::App;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Definition {
    /// The history in which the trip was read.
    pub history: u64,
    /// Without its seats, zones and geometry.
    #[serde(with = "protobuf")]
    pub trip: pb::GetTripResponse,
    #[serde(with = "protobuf")]
    pub layout: pb::Layout,
}
stored_as!(Definition, String, to_json, from_json);

impl Definition {
    /// The trip must have been read with [`read`].
    pub(crate) fn new(history: u64, mut trip: pb::GetTripResponse) -> Self {
        let layout = layout_of(&mut trip);
        trip.seats = Vec::new();
        trip.zones = Vec::new();
        trip.channels.iter_mut().for_each(|channel| channel.used = 0);
        trip.channels.sort_by(|a, b| a.name.cmp(&b.name));
        trip.classes.iter_mut().for_each(|class| {
            class.used = 0;
            class.available = 0;
        });
        trip.classes.sort_by(|a, b| (&a.name, &a.zone).cmp(&(&b.name, &b.zone)));
        Self { history, trip, layout }
    }

    /// The log position of the last command that the trip had applied.
    pub(crate) fn position(&self) -> u64 {
        self.trip.position.unwrap_or_default().index
    }
}

/// The trip with its seats and geometry.
#[base::boxed]
pub(crate) async fn read(app: &App, trip: &TripId) -> Result<pb::GetTripResponse> {
    app.cluster.call(trip, |client| client.trip_with_geometry(trip, TripView::with_seats())).await
}

/// Takes the geometry out of the trip.
fn layout_of(trip: &mut pb::GetTripResponse) -> pb::Layout {
    let numbers: HashMap<&String, u32> = trip.zones.iter().map(|it| &it.zone).zip(0..).collect();
    let mut rows = Vec::<pb::Row>::new();
    for seat in &trip.seats {
        let index = seat.row.map_or(rows.len(), |row| row as usize);
        rows.resize(rows.len().max(index + 1), pb::Row { deck: seat.deck, places: Vec::new() });
        let places = &mut rows[index].places;
        places.resize(places.len().max(seat.place as usize), pb::Place::default());
        places.push(pb::Place {
            seat: seat.name.clone(),
            zone: numbers.get(&seat.zone).copied().unwrap_or(0),
            attributes: seat.attributes,
            rank: seat.rank,
            unit: seat.unit,
        });
    }
    let zone = |zone: &pb::ZoneTotals| pb::Zone {
        name: zone.zone.clone(),
        general_admission_capacity: zone
            .general_admission
            .then_some(zone.totals.unwrap_or_default().capacity),
    };
    let zones = trip.zones.iter().map(zone).collect();
    pb::Layout { zones, rows, geometry: trip.geometry.take(), ..Default::default() }
}

struct Row {
    definition: Definition,
}
row!(Row: definition);

pub(crate) async fn find(store: &Store, show: &str) -> Result<Option<Definition>> {
    let select = sql!("SELECT definition FROM trip_definitions WHERE show_id = $1", show);
    Ok(select.optional::<Row>(&store.reader).await?.map(|row| row.definition))
}

/// The lost trip that the show's was opened in place of, if any.
pub(crate) async fn first_incarnation(store: &Store, show: &str) -> Result<Option<u64>> {
    let select = "SELECT first_incarnation FROM trip_definitions
        WHERE show_id = $1 AND first_incarnation IS NOT NULL";
    let first = sql!(select, show).optional::<(i64,)>(&store.reader).await?;
    Ok(first.map(|(first,)| first.cast_unsigned()))
}

pub(super) async fn keep_first_incarnation(
    db: impl Executor,
    show: &str,
    first: Option<u64>,
) -> Result<()> {
    let update = "UPDATE trip_definitions SET first_incarnation = $2
        WHERE show_id = $1 AND (first_incarnation IS NULL OR first_incarnation > $2)";
    let first = first.map(u64::cast_signed);
    sql!(update, show, first).execute(db).await.map(drop)
}

/// The transaction must have written the show.
pub(super) async fn save(tx: &mut Transaction, show: &str, definition: &Definition) -> Result<()> {
    let upsert = "INSERT INTO trip_definitions (show_id, tenant_id, definition)
        SELECT id, tenant_id, $2 FROM shows WHERE id = $1
        ON CONFLICT (show_id) DO UPDATE SET definition = $2";
    sql!(upsert, show, definition).execute(&mut **tx).await.map(drop)
}

pub(super) async fn delete(tx: &mut Transaction, show: &str) -> Result<()> {
    sql!("DELETE FROM trip_definitions WHERE show_id = $1", show).execute(&mut **tx).await.map(drop)
}

/// Copies the trips of upcoming shows that an earlier release has published.
pub(crate) async fn backfill(app: App) -> Result<()> {
    let select = "SELECT id FROM shows WHERE (listed_until > $1 OR listed_until IS NULL)
        AND trip_state <> 'removed'
        AND NOT EXISTS (SELECT 1 FROM trip_definitions WHERE show_id = shows.id)";
    let insert = "INSERT INTO trip_definitions (show_id, tenant_id, definition)
        SELECT id, tenant_id, $3 FROM shows WHERE id = $1 AND revision = $2 ON CONFLICT DO NOTHING";
    for (id,) in sql!(select, Time::now()).all::<(String,)>(&app.store.reader).await? {
        let show = shows::get(&app.store, &id).await?;
        let history = app.cluster.history();
        match read(&app, &show.trip_id).await {
            Ok(read) if show.terms.describe(&read) => {
                let definition = Definition::new(history, read);
                sql!(insert, id, show.revision, definition).execute(&app.store.writer).await?;
            }
            Err(error) if !error.is(pb::Code::TripNotFound) => return Err(error),
            _ => {}
        }
    }
    add_names_ids(&app).await
}

/// Gives upcoming shows the `names_id` that their trips have had since cluster version 6.
async fn add_names_ids(app: &App) -> Result<()> {
    let select = r#"SELECT trip_id FROM shows WHERE (listed_until > $1 OR listed_until IS NULL)
        AND trip_state IN ('open', 'unpriced') AND terms NOT LIKE '%"names_id":%'"#;
    for (trip,) in sql!(select, Time::now()).all::<(String,)>(&app.store.reader).await? {
        let trip: TripId = trip.parse()?;
        match app.trips.current(&trip).await {
            // The cluster has not been upgraded yet.
            Ok(read) if read.names_id == 0 => break,
            Ok(_) => sync::run(app, &trip, None).await?,
            Err(error) if error.is(pb::Code::TripNotFound) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// A protobuf message as a base64 string.
mod protobuf {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;
    use prost::Message;
    use serde::de::Error as _;
    use serde::{Deserialize as _, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(
        message: &impl Message,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&STANDARD.encode(message.encode_to_vec()))
    }

    pub(super) fn deserialize<'de, T: Message + Default, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<T, D::Error> {
        let bytes =
            STANDARD.decode(String::deserialize(deserializer)?).map_err(D::Error::custom)?;
        T::decode(&bytes[..]).map_err(D::Error::custom)
    }
}
