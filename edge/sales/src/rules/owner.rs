//! The organisation whose rules a request manages.

use std::marker::PhantomData;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use base::error::{Error, Result};
use base::http::header;
use base::tenant;
use identity::audit::Actor;
use identity::auth::{Admin, Principal};
use identity::orgs::{self, Org, Staff};

/// Like [`Staff`], but an admin can also name `default`: the shows of no organisation.
pub struct RuleOwner<P> {
    pub org: Option<Org>,
    user: Arc<Principal>,
    permission: PhantomData<fn() -> P>,
}

impl<P> RuleOwner<P> {
    pub fn tenant(&self) -> &str {
        self.org.as_ref().map_or(tenant::PLATFORM, |org| &org.id)
    }

    pub fn actor(&self) -> Actor<'_> {
        Actor::user(self.tenant(), &self.user.id)
    }
}

impl<P, S: Sync> FromRequestParts<S> for RuleOwner<P>
where
    Staff<P>: FromRequestParts<S, Rejection = Error>,
{
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &S) -> Result<Self> {
        let (org, user) = if header(&parts.headers, orgs::HEADER) == Some(tenant::PLATFORM) {
            (None, Admin::from_request_parts(parts, app).await?.0)
        } else {
            let staff = Staff::<P>::from_request_parts(parts, app).await?;
            (Some(staff.org.clone()), staff.user.clone())
        };
        Ok(Self { org, user, permission: PhantomData })
    }
}
