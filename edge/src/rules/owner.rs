//! The organisation whose rules a request manages.

use std::marker::PhantomData;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;

use crate::app::App;
use crate::audit::Actor;
use crate::auth::{Admin, Principal};
use crate::error::{Error, Result};
use crate::http::header;
use crate::orgs::{self, Org, Staff};

/// Like [`Staff`], but an admin can also name `default`: the shows of no organisation.
pub(crate) struct RuleOwner<P> {
    pub(crate) org: Option<Org>,
    user: Arc<Principal>,
    permission: PhantomData<fn() -> P>,
}

impl<P> RuleOwner<P> {
    pub(crate) fn tenant(&self) -> &str {
        self.org.as_ref().map_or(orgs::PLATFORM, |org| &org.id)
    }

    pub(crate) fn actor(&self) -> Actor<'_> {
        Actor::user(self.tenant(), &self.user.id)
    }
}

impl<P> FromRequestParts<App> for RuleOwner<P>
where
    Staff<P>: FromRequestParts<App, Rejection = Error>,
{
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        let (org, user) = if header(&parts.headers, orgs::HEADER) == Some(orgs::PLATFORM) {
            (None, Admin::from_request_parts(parts, app).await?.0)
        } else {
            let staff = Staff::<P>::from_request_parts(parts, app).await?;
            (Some(staff.org.clone()), staff.user.clone())
        };
        Ok(Self { org, user, permission: PhantomData })
    }
}
