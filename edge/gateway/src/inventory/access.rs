//! Extractors for the keys that write to the inventory. They refuse a suspended organisation's.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use base::error::{Error, Result};
use identity::auth::api_keys::ApiKey;
use identity::orgs::{self, Org};

use crate::app::App;

macro_rules! active {
    ($name:ident) => {
        pub(crate) struct $name(pub(crate) Arc<ApiKey>);

        impl FromRequestParts<App> for $name {
            type Rejection = Error;

            async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
                let key = identity::auth::$name::from_request_parts(parts, app).await?.0;
                app.auth.credentials.ensure_active(&key.tenant_id)?;
                Ok(Self(key))
            }
        }
    };
}

active!(Booker);
active!(Manager);

/// The organisation whose plan limits the key.
pub(super) async fn org_of(app: &App, key: &ApiKey) -> Result<Option<Org>> {
    match key.org() {
        Some(id) => orgs::get(&app.store, id).await.map(Some),
        None => Ok(None),
    }
}
