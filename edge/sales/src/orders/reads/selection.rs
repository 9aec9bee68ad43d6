//! A search among one seller's bookings. Each filter reads through an index, so its cost does not
//! grow with the history.

use base::error::Result;
use base::http::{Page, Paging};
use base::store::{Statement, Store};
use base::time::Time;
use client_sdk::ids::HoldId;

use crate::orders::bookings::Booking;

/// Conditions on `bookings`, with their parameters.
pub struct Selection {
    conditions: Vec<String>,
    values: Vec<String>,
}

/// A filter that few bookings match.
pub enum Key {
    /// The vault's index of the buyer's address, or of an order's contact address.
    EmailIndex(String),
    Bookings(Vec<HoldId>),
}

const HAS_ADDRESS: &str = "id IN (
    SELECT b.id FROM users u JOIN bookings b ON b.user_id = u.id WHERE u.email_index = ?
    UNION ALL
    SELECT b.id FROM order_contacts c
        JOIN bookings b ON b.id = c.order_id OR b.journey_id = c.order_id
    WHERE c.email_index = ? AND c.tenant_id = b.tenant_id)";

impl Selection {
    pub fn new(tenant: &str, show: Option<&str>, key: Option<Key>) -> Self {
        let mut selection = Self { conditions: Vec::new(), values: Vec::new() };
        // Appending '' keeps the planner off the index of all but the narrowest condition.
        if let Some(id) = show {
            selection.add(if key.is_none() { "show_id = ?" } else { "show_id || '' = ?" }, id);
        }
        match key {
            Some(Key::EmailIndex(index)) => selection.add(HAS_ADDRESS, &index),
            Some(Key::Bookings(ids)) => {
                let list = String::from_iter(ids.iter().map(|id| format!(", '{id}'")));
                selection.conditions.push(format!("id IN (''{list})"));
            }
            None => {}
        }
        let is_narrow = !selection.conditions.is_empty();
        selection.add(if is_narrow { "tenant_id || '' = ?" } else { "tenant_id = ?" }, tenant);
        selection
    }

    /// `until` is exclusive.
    #[must_use]
    pub fn ordered_between(mut self, from: Option<Time>, until: Option<Time>) -> Self {
        if let Some(Time(ms)) = from {
            self.add("created_at >= CAST(? AS BIGINT)", &ms.to_string());
        }
        if let Some(Time(ms)) = until {
            self.add("created_at < CAST(? AS BIGINT)", &ms.to_string());
        }
        self
    }

    /// Newest first.
    pub async fn page(&self, store: &Store, paging: Paging) -> Result<Page<Booking>> {
        paging.select(store, &self.source(), "created_at DESC, id DESC", |it| self.bind(it)).await
    }

    fn add(&mut self, condition: &'static str, value: &str) {
        self.values.push(value.to_owned());
        self.conditions.push(condition.replace('?', &format!("${}", self.values.len())));
    }

    /// The table with its `WHERE` clause. A reservation is no order until its payment starts.
    pub(super) fn source(&self) -> String {
        format!("bookings WHERE payment_id IS NOT NULL AND {}", self.conditions.join(" AND "))
    }

    pub(super) fn bind(&self, statement: Statement) -> Statement {
        self.values.iter().fold(statement, Statement::bind)
    }
}
