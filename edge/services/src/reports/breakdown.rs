//! The figures of the sales report by show and by route.

use base::error::{Error, Result};
use base::http::{Page, Paging};
use base::store::columns::get;
use base::store::{Row, Statement, Store, sql};
use base::time::Time;
use serde::Serialize;
use sqlx::any::AnyRow;
use sqlx::{AssertSqlSafe, FromRow};
use utoipa::ToSchema;

use super::periods::Scope;
use super::sales::{Counts, IN_SCOPE, SUMS, SalesFigures};

const MAX_EXPORTED_ROWS: usize = 50_000;
const ORDER: &str = "starts_at IS NULL, starts_at, name, id, currency";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Breakdown {
    Shows,
    /// A show without a route counts for its event, or else for its title.
    Routes,
}

#[derive(Serialize, ToSchema)]
pub(super) struct GroupSales {
    /// Of the show, or of the route or event. Null for trips that share only their title.
    pub(super) id: Option<String>,
    pub(super) name: String,
    /// Of a show.
    pub(super) starts_at: Option<Time>,
    pub(super) currency: String,
    #[serde(flatten)]
    pub(super) figures: SalesFigures,
}

impl FromRow<'_, AnyRow> for GroupSales {
    fn from_row(row: &AnyRow) -> sqlx::Result<Self> {
        Ok(Self {
            id: get(row, "id")?,
            name: get(row, "name")?,
            starts_at: get(row, "starts_at")?,
            currency: get(row, "currency")?,
            figures: Counts::from_row(row)?.into(),
        })
    }
}

impl Row for GroupSales {}

impl Breakdown {
    pub(super) async fn page(
        self,
        store: &Store,
        scope: &Scope,
        paging: Paging,
    ) -> Result<Page<GroupSales>> {
        paging.select(store, &self.source(), ORDER, |statement| bind(statement, scope)).await
    }

    pub(super) async fn all(self, store: &Store, scope: &Scope) -> Result<Vec<GroupSales>> {
        let source = self.source();
        let limit = MAX_EXPORTED_ROWS + 1;
        let select =
            AssertSqlSafe(format!("SELECT * FROM {source} ORDER BY {ORDER} LIMIT {limit}"));
        let rows: Vec<GroupSales> = bind(sql!(select), scope).all(&store.reader).await?;
        if rows.len() == limit {
            let reason = format!("the report has over {MAX_EXPORTED_ROWS} rows; choose fewer days");
            return Err(Error::invalid("to", reason));
        }
        Ok(rows)
    }

    /// A show that was only reserved may have been purged.
    fn source(self) -> String {
        let [id, name, starts_at] = match self {
            Self::Shows => ["show_id", "s.title", "MIN(s.starts_at)"],
            Self::Routes => [
                "COALESCE(s.route_id, s.event_id)",
                "r.name, e.name, s.title",
                "CAST(NULL AS BIGINT)",
            ],
        };
        format!(
            "(SELECT {id} AS id, COALESCE({name}, 'Deleted show') AS name, currency,
                {starts_at} AS starts_at, {SUMS}
            FROM {IN_SCOPE} LEFT JOIN shows s ON s.id = show_id
                LEFT JOIN routes r ON r.id = s.route_id LEFT JOIN events e ON e.id = s.event_id
            GROUP BY 1, 2, 3) AS breakdown"
        )
    }
}

fn bind(statement: Statement, scope: &Scope) -> Statement {
    statement.bind(&scope.tenant).bind(&scope.start).bind(&scope.end).bind(&scope.show_id)
}
