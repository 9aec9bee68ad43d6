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
}

/// `requester` is the user or an admin.
pub(super) async fn run(app: &App, requester: &str, id: &str) -> Result<Export> {
    let store = &app.store;
    let user = users::get(store, id).await?;
    let mut records = Map::new();
    for table in &app.manifest.personal {
        let Some(select) = table.export else { continue };
        let rows: Vec<Record> = sql!(select, id).all(&store.reader).await?;
        let rows = rows.into_iter().map(|row| row.decrypt(store, table));
        records.insert(table.name.to_owned(), rows.collect::<Result<_>>()?);
    }
    audit::submit(store, Actor::user(PLATFORM, requester), "user.export", id, json!({})).await?;
    Ok(Export { exported_at: Time::now(), user, records })
}
