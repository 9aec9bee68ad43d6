//! The present names of what audit entries refer to by id.

use std::collections::{BTreeMap, HashMap};

use base::error::Result;
use base::store::sql;
use base::time::Time;
use client_sdk::ids::HoldId;
use serde::Serialize;
use serde_json::Value;
use sqlx::AssertSqlSafe;
use utoipa::ToSchema;

use crate::accounts::users;
use crate::app::App;

#[derive(Clone, Serialize, ToSchema)]
pub(crate) struct AuditLabel {
    /// A name, title or order reference.
    text: String,
    /// The start of a trip or show.
    starts_at: Option<Time>,
}

/// Looks each id up once per page.
pub(crate) struct Labels<'a> {
    app: &'a App,
    tenant: &'a str,
    known: HashMap<String, Option<AuditLabel>>,
}

impl<'a> Labels<'a> {
    pub(crate) fn new(app: &'a App, tenant: &'a str) -> Self {
        Self { app, tenant, known: HashMap::new() }
    }

    /// Covers the subject, the actor, and the details that are named `…_id`.
    pub(crate) async fn of(
        &mut self,
        subject: &str,
        actor: Option<&str>,
        details: &Value,
    ) -> Result<BTreeMap<String, AuditLabel>> {
        let mut ids = vec![subject];
        ids.extend(actor);
        for (name, value) in details.as_object().into_iter().flatten() {
            // Staff can pass any user's id to a request, and must not learn the name that way.
            ids.extend(value.as_str().filter(|_| name.ends_with("_id") && name != "user_id"));
        }
        let mut labels = BTreeMap::new();
        for id in ids {
            if !self.known.contains_key(id) {
                let label = self.find(id).await?;
                self.known.insert(id.to_owned(), label);
            }
            labels.extend(self.known[id].clone().map(|label| (id.to_owned(), label)));
        }
        Ok(labels)
    }

    async fn find(&self, id: &str) -> Result<Option<AuditLabel>> {
        let store = &self.app.store;
        // A ticket is labelled like its booking.
        let booking = id.split('.').next().filter(|stem| stem.parse::<HoldId>().is_ok());
        let select = AssertSqlSafe(self.app.manifest.audit_labels.join(" UNION ALL "));
        let select = sql!(select, booking.unwrap_or(id), self.tenant);
        if let Some((text, start)) = select.optional::<(String, i64)>(&store.reader).await? {
            return Ok(Some(AuditLabel { text, starts_at: (start > 0).then_some(Time(start)) }));
        }
        let name = users::find(store, &store.reader, id).await?.map(|user| user.full_name);
        Ok(name.filter(|name| !name.is_empty()).map(|text| AuditLabel { text, starts_at: None }))
    }
}
