//! Collects everything that the database has about one user.

use base::error::Result;
use base::store::{Sealed, Store, Table, sql};
use base::tenant::PLATFORM;
use base::time::Time;
use serde::Serialize;
use serde_json::{Map, Value, json};
use sqlx::any::AnyRow;
use sqlx::{Column as _, Row as _};
use utoipa::ToSchema;

use crate::accounts::users::{self, User};
use crate::app::App;
use crate::audit::{self, Actor};
use crate::auth::Principal;

#[derive(Serialize, ToSchema)]
#[schema(as = PersonalDataExport)]
pub(super) struct Export {
    exported_at: Time,
    user: User,
    /// The user's rows by table. Amounts are in minor units.
    #[schema(value_type = Object)]
    records: Map<String, Value>,
}

/// A row of any table, whose columns are all `BIGINT` or `TEXT`.
struct Record(Map<String, Value>);

impl sqlx::FromRow<'_, AnyRow> for Record {
    fn from_row(row: &AnyRow) -> sqlx::Result<Self> {
        let mut fields = Map::new();
        for (index, column) in row.columns().iter().enumerate() {
            let name = column.name();
            let value = match row.try_get::<Option<i64>, _>(index) {
                Ok(number) if name == "at" || name.ends_with("_at") => json!(number.map(Time)),
                Ok(number) => json!(number),
                Err(_) => json!(row.try_get::<Option<String>, _>(index)?),
            };
            fields.insert(name.to_owned(), value);
        }
        Ok(Self(fields))
    }
}

impl base::store::Row for Record {}

impl Record {
    fn decrypt(mut self, store: &Store, table: &Table) -> Result<Value> {
        for &name in table.sealed {
            if let Some(Value::String(text)) = self.0.get_mut(name) {
                *text = store.vault.open(&Sealed(text.clone()))?;
            }
        }
        Ok(self.0.into())
    }

    /// Whether the row names one of the bookings, or a ticket of one. An order has the id of its
    /// first booking.
    fn belongs_to(&self, bookings: &[(String,)]) -> bool {
        let columns = ["id", "order_id", "booking_id"].into_iter();
        let mut ids = columns.filter_map(|name| self.0.get(name)?.as_str());
        ids.any(|id| bookings.iter().any(|(booking,)| id.starts_with(booking.as_str())))
    }
}

/// `requester` is the user or an admin. A guest's link gets only the rows of its order.
pub(super) async fn run(app: &App, requester: &Principal, id: &str) -> Result<Export> {
    app.manifest.ensure_covers(&app.store).await?;
    let store = &app.store;
    let user = users::get(store, id).await?;
    let only = match (&requester.order, app.manifest.bookings_of_order) {
        (Some(order), Some(select)) => Some(sql!(select, order).all(&store.reader).await?),
        (Some(_), None) => Some(Vec::new()),
        (None, _) => None,
    };
    let mut records = Map::new();
    for table in &app.manifest.personal {
        let Some(select) = table.export else { continue };
        let mut rows: Vec<Record> = sql!(select, id).all(&store.reader).await?;
        rows.retain(|row| only.as_deref().is_none_or(|bookings| row.belongs_to(bookings)));
        let rows = rows.into_iter().map(|row| row.decrypt(store, table));
        records.insert(table.name.to_owned(), rows.collect::<Result<_>>()?);
    }
    let actor = Actor::user(PLATFORM, &requester.id);
    audit::submit(store, actor, "user.export", id, json!({})).await?;
    Ok(Export { exported_at: Time::now(), user, records })
}
