//! Paged lists.

use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use sqlx::AssertSqlSafe;
use utoipa::{IntoParams, ToSchema};

use crate::error::Result;
use crate::store::{Row, Statement, Store, sql};
use crate::validate;

/// Rows are counted this far from the start of the page, so that a long list costs no more.
const COUNTED_ROWS: u64 = 10_000;

#[derive(Clone, Copy, Debug, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct Paging {
    /// Page number.
    #[param(minimum = 1, default = 1)]
    page: u32,
    /// Page size.
    #[param(minimum = 1, maximum = 100, default = 20)]
    per_page: u32,
}

impl Default for Paging {
    fn default() -> Self {
        Self { page: 1, per_page: 20 }
    }
}

/// [`Paging`] for a list whose clients get the largest page unless they ask for less.
#[derive(Clone, Copy, Debug, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct LongPaging {
    /// Page number.
    #[param(minimum = 1, default = 1)]
    page: u32,
    /// Page size.
    #[param(minimum = 1, maximum = 100, default = 100)]
    per_page: u32,
}

impl Default for LongPaging {
    fn default() -> Self {
        Self { page: 1, per_page: 100 }
    }
}

impl From<LongPaging> for Paging {
    fn from(LongPaging { page, per_page }: LongPaging) -> Self {
        Self { page, per_page }
    }
}

impl Paging {
    /// Reads this page of `source`, a table with its `WHERE` clause. `bind` adds the parameters.
    pub async fn select<T: Row>(
        self,
        store: &Store,
        source: &str,
        order: &str,
        bind: impl Fn(Statement) -> Statement,
    ) -> Result<Page<T>> {
        let Self { page, per_page } = self;
        let offset = self.offset()?;
        let limit = offset + COUNTED_ROWS;
        let count =
            format!("SELECT COUNT(*) FROM (SELECT 1 FROM {source} LIMIT {limit}) AS counted");
        let rows =
            format!("SELECT * FROM {source} ORDER BY {order} LIMIT {per_page} OFFSET {offset}");
        let total = bind(sql!(AssertSqlSafe(count))).count(&store.reader).await?;
        let data = bind(sql!(AssertSqlSafe(rows))).all(&store.reader).await?;
        let total_capped = (total.cast_unsigned() == limit).then_some(true);
        Ok(Page { success: true, data, meta: Meta { page, per_page, total, total_capped } })
    }

    /// This page of a list in memory.
    pub fn slice<T>(self, all: Vec<T>) -> Result<Page<T>> {
        let Self { page, per_page } = self;
        let meta = Meta { page, per_page, total: all.len() as i64, total_capped: None };
        let rest = all.into_iter().skip(self.offset()? as usize);
        Ok(Page { success: true, data: rest.take(self.per_page as usize).collect(), meta })
    }

    fn offset(self) -> Result<u64> {
        let page = validate::number("page", self.page, 1..=u32::MAX)?;
        let per_page = validate::number("per_page", self.per_page, 1..=100)?;
        Ok(u64::from(page - 1) * u64::from(per_page))
    }
}

/// One page of a list.
#[derive(Clone, Serialize, ToSchema)]
pub struct Page<T> {
    success: bool,
    pub data: Vec<T>,
    meta: Meta,
}

#[derive(Clone, Serialize, ToSchema)]
struct Meta {
    page: u32,
    per_page: u32,
    total: i64,
    /// Present if counting stopped at `total`. Most lists count 10,000 rows from the start of the
    /// page.
    #[serde(skip_serializing_if = "Option::is_none")]
    total_capped: Option<bool>,
}

impl<T: Serialize> IntoResponse for Page<T> {
    fn into_response(self) -> Response {
        axum::Json(self).into_response()
    }
}

impl<T> Page<T> {
    /// Says that the list may have more rows than were counted.
    #[must_use]
    pub fn capped(mut self) -> Self {
        self.meta.total_capped = Some(true);
        self
    }

    /// The same page with each row converted.
    pub fn map<U>(self, convert: impl FnMut(T) -> U) -> Page<U> {
        Page { success: true, data: self.data.into_iter().map(convert).collect(), meta: self.meta }
    }

    /// The same page with its rows converted.
    pub fn with<U>(&self, data: Vec<U>) -> Page<U> {
        Page { success: true, data, meta: self.meta.clone() }
    }
}
