//! Writes to several tables that take one round trip, however many rows and requests they serve.
//!
//! The rows of each [`Write`] travel as one JSON parameter, so its text does not depend on their
//! number. PostgreSQL gets one statement with a CTE for each, and SQLite a script.

use std::collections::{BTreeMap, HashSet};
use std::sync::OnceLock;

use serde::Serialize;
use sqlx::{Any, AssertSqlSafe, Type};

use super::columns::{Parameter, to_json};
use super::{Statement, Transaction, sql};
use crate::error::{Error, Result};

/// Starts the name of a field that a statement tests and does not store.
const TEST_PREFIX: &str = "if_";
/// Room for an id in JSON, which is longer than the average field.
const FIELD_BYTES: usize = 40;

/// A statement over any number of rows, also none. They must all have the same fields.
///
/// In its template, `{rows}` is the table `given` with those fields and each row's `place` from 1.
/// `{insert}` and `{update}` store them, the latter by `id`; both end in an open `WHERE` clause.
/// `{columns}` and `{set}` are their lists of columns and assignments.
///
/// A write must not depend on the effect of another, because PostgreSQL runs all on one snapshot.
pub struct Write {
    table: &'static str,
    template: &'static str,
    step: Step,
    /// For PostgreSQL and SQLite, from the fields of the first row.
    texts: OnceLock<[String; 2]>,
}

/// When a write runs, and what it means if it leaves out a row.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    /// Like `Condition`, for a row that other transactions lock first.
    Lock,
    /// All writes of the same request are void. The first field must be `id`.
    Condition,
    /// It is an error, unless a condition has failed too.
    Required,
    Plain,
    /// Like `Plain`, for a row that many transactions lock.
    Counter,
}

impl Write {
    pub const fn new(step: Step, table: &'static str, template: &'static str) -> Self {
        Self { table, template, step, texts: OnceLock::new() }
    }

    fn expand(&self, fields: &[Field<'_>], is_sqlite: bool) -> String {
        let values = Vec::from_iter(fields.iter().enumerate().map(|(at, (name, value))| {
            match (is_sqlite, value.is_integer()) {
                (true, _) => format!("value ->> '$[{at}]' AS {name}"),
                (false, true) => format!("CAST(value ->> {at} AS BIGINT) AS {name}"),
                (false, false) => format!("value ->> {at} AS {name}"),
            }
        }));
        let source = match is_sqlite {
            true => "key + 1 AS place FROM jsonb_each(?)",
            // The filter makes the planner expect one row, and so join by index.
            false => {
                "place FROM jsonb_array_elements(CAST(? AS jsonb))
                WITH ORDINALITY AS items (value, place) WHERE place * 0 = 0"
            }
        };
        let names = fields.iter().map(|field| field.0);
        let stored = Vec::from_iter(names.filter(|name| !name.starts_with(TEST_PREFIX)));
        let set = Vec::from_iter(stored.iter().skip(1).map(|it| format!("{it} = given.{it}")));
        let table = self.table;
        let set = set.join(", ");
        let insert = format!(
            "INSERT INTO {table} ({{columns}}) SELECT {{columns}} FROM {{rows}} WHERE TRUE"
        );
        let update = format!("UPDATE {table} SET {set} FROM {{rows}} WHERE {table}.id = given.id");
        self.template
            .replace("{insert}", &insert)
            .replace("{update}", &update)
            .replace("{set}", &set)
            .replace("{columns}", &stored.join(", "))
            .replace("{rows}", &format!("(SELECT {}, {source}) AS given", values.join(", ")))
    }

    fn text(&self, is_sqlite: bool) -> &str {
        &self.texts.get().expect("a row has been added")[usize::from(is_sqlite)]
    }
}

pub type Field<'a> = (&'static str, &'a dyn Value);

pub trait Value {
    fn is_integer(&self) -> bool;
    fn write_json(&self, into: &mut Vec<u8>);
}

impl<T: Parameter<Sql: Serialize>> Value for T {
    fn is_integer(&self) -> bool {
        T::Sql::type_info() == <i64 as Type<Any>>::type_info()
    }

    fn write_json(&self, into: &mut Vec<u8>) {
        serde_json::to_writer(into, &self.to_sql()).expect("text and integers are valid JSON");
    }
}

/// The fields of a row: `fields!(record: id, name; size = 1)`, or only the part after the `;`.
#[macro_export]
macro_rules! fields {
    ($record:ident: $($field:ident),* $(; $($name:ident = $value:expr),*)?) => {
        $crate::fields!($($field = $record.$field),* $($(, $name = $value)*)?)
    };
    ($($name:ident = $value:expr),* $(,)?) => {
        &[$((stringify!($name), &$value as &dyn $crate::store::writes::Value)),*]
    };
}
pub use fields;

/// Rows that are written together. They must not write the same row of a table twice.
#[derive(Default)]
#[must_use]
pub struct Writes {
    parts: BTreeMap<(Step, &'static str, &'static str), Part>,
    /// The rows that start with an `id`, which is in JSON.
    keys: Vec<(&'static Write, Vec<u8>)>,
    /// See [`Self::count_rows_of`].
    owners: Vec<(&'static str, Vec<u8>)>,
}

struct Part {
    write: &'static Write,
    /// JSON arrays, each followed by a comma.
    rows: Vec<u8>,
    count: u64,
}

/// A condition that did not hold for all of its rows.
pub(super) struct Unmet<'a>(&'a Part);

impl Writes {
    pub fn of(write: &'static Write, fields: &[Field<'_>]) -> Self {
        let mut writes = Self::default();
        writes.add(write, fields);
        writes
    }

    pub fn add(&mut self, write: &'static Write, fields: &[Field<'_>]) {
        write.texts.get_or_init(|| [false, true].map(|is_sqlite| write.expand(fields, is_sqlite)));
        if let [("id", id), ..] = fields {
            let mut key = Vec::with_capacity(FIELD_BYTES);
            id.write_json(&mut key);
            self.keys.push((write, key));
        }
        let part = self.part(write);
        part.rows.reserve(fields.len() * FIELD_BYTES);
        for (at, (_, value)) in fields.iter().enumerate() {
            part.rows.push(if at == 0 { b'[' } else { b',' });
            value.write_json(&mut part.rows);
        }
        part.rows.extend_from_slice(b"],");
        part.count += 1;
    }

    /// Says that a condition counts the rows that belong to this row of `table`. A statement does
    /// not see its own rows, so requests for the same owner then go into separate batches.
    pub fn count_rows_of(&mut self, table: &'static str, id: &str) {
        self.owners.push((table, to_json(&id).into_bytes()));
    }

    fn part(&mut self, write: &'static Write) -> &mut Part {
        let entry = self.parts.entry((write.step, write.table, write.template));
        entry.or_insert(Part { write, rows: Vec::new(), count: 0 })
    }

    pub(super) fn merge(&mut self, other: &Self) {
        for Part { write, rows, count } in other.parts.values() {
            let part = self.part(write);
            part.rows.extend_from_slice(rows);
            part.count += count;
        }
    }

    /// Adds the statements of `other` without their rows.
    pub(super) fn add_statements(&mut self, other: &Self) {
        for part in other.parts.values() {
            self.part(part.write);
        }
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = (&'static str, &[u8])> {
        let rows = self.keys.iter().map(|(write, id)| (write.table, id.as_slice()));
        rows.chain(self.owners.iter().map(|(table, id)| (*table, id.as_slice())))
    }

    pub(super) fn has_table(&self, table: &str) -> bool {
        self.parts.values().any(|part| part.write.table == table && part.count > 0)
    }

    /// For a transaction that has the locks under which every condition holds.
    #[crate::boxed]
    pub async fn run(self, tx: &mut Transaction) -> Result<()> {
        match self.try_run(tx).await? {
            None => Ok(()),
            Some(_) => Err(Error::unavailable("the record", "it was changed concurrently")),
        }
    }

    /// After an unmet condition, the transaction must not commit.
    pub(super) async fn try_run(&self, tx: &mut Transaction) -> Result<Option<Unmet<'_>>> {
        if self.parts.is_empty() {
            return Ok(None);
        }
        let bind = |text: String| {
            let statement = Statement::new(AssertSqlSafe(text));
            self.parts.values().fold(statement, |statement, part| statement.bind(&part.json()))
        };
        let texts = Vec::from_iter(self.parts.values().map(|it| it.write.text(tx.is_sqlite())));
        let counts: Vec<u64> = if tx.is_sqlite() {
            tx.run(bind(texts.join("; "))).await?.changed
        } else {
            let (counts,): (String,) = bind(as_one_statement(&texts)).one(&mut **tx).await?;
            serde_json::from_str(&counts).map_err(Error::internal)?
        };
        let mut parts = self.parts.values().enumerate();
        let short = parts.find(|(at, part)| counts.get(*at) != Some(&part.count));
        match short.map(|(_, part)| (part.write.step, part)) {
            Some((Step::Lock | Step::Condition, part)) => Ok(Some(Unmet(part))),
            Some((Step::Required, part)) => {
                Err(Error::internal(format!("a row of {} was not written", part.write.table)))
            }
            _ => Ok(None),
        }
    }
}

/// Selects the number of rows of each write. Reading those in turn also runs the writes in turn.
fn as_one_statement(texts: &[&str]) -> String {
    let mut writes = Vec::new();
    let mut counts = Vec::new();
    for (text, n) in texts.iter().zip(1..) {
        writes.push(format!("w{n} AS ({} RETURNING 1)", text.replace('?', &format!("${n}"))));
        counts.push(format!("(SELECT COUNT(*) FROM w{n})"));
    }
    let writes = writes.join(", ");
    let counts = counts.join(", ");
    format!("WITH {writes} SELECT CAST(json_build_array({counts}) AS TEXT)")
}

impl Part {
    fn json(&self) -> String {
        format!("[{}]", str::from_utf8(&self.rows).expect("JSON is UTF-8").trim_end_matches(','))
    }
}

impl Unmet<'_> {
    /// Tries the condition alone, and returns a test for the requests that meet it.
    pub(super) async fn probe(
        self,
        mut tx: Transaction,
    ) -> Result<impl Fn(&Writes) -> bool + use<>> {
        let write = self.0.write;
        let text = write.text(tx.is_sqlite()).replace('?', "$1");
        let text = AssertSqlSafe(format!("{text} RETURNING {}.id", write.table));
        let written: Vec<(String,)> = sql!(text, self.0.json()).all(&mut *tx).await?;
        tx.rollback().await?;
        let written =
            HashSet::<Vec<u8>>::from_iter(written.iter().map(|(id,)| to_json(id).into_bytes()));
        Ok(move |writes: &Writes| {
            writes.keys.iter().all(|(own, id)| !std::ptr::eq(*own, write) || written.contains(id))
        })
    }
}
