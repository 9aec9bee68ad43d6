//! Extractors that state what a route requires of its caller.

use std::sync::Arc;

use axum::extract::{FromRequestParts, RawPathParams};
use axum::http::request::Parts;
use base::error::{Code, Error, Result};
use base::time::Time;

use super::api_keys::{ApiKey, Scope};
use crate::accounts::users::Role;

/// The user behind a verified access token.
pub struct Principal {
    pub id: String,
    pub role: Role,
    /// Set if the session was started from a guest's link, which opens only this order.
    pub order: Option<String>,
    pub(super) session: String,
    pub(super) expires_at: Time,
}

impl Principal {
    pub fn is_admin_or(&self, owner: &str) -> bool {
        self.role == Role::Admin || self.id == owner
    }
}

#[derive(Clone)]
pub enum Caller {
    /// No valid credentials. Protected routes answer with this error.
    Anonymous(Error),
    User(Arc<Principal>),
    Key(Arc<ApiKey>),
}

impl Caller {
    pub fn id(&self) -> Option<&str> {
        match self {
            Self::Anonymous(_) => None,
            Self::User(user) => Some(&user.id),
            Self::Key(key) => Some(&key.id),
        }
    }

    pub fn user(&self) -> Option<&Principal> {
        if let Self::User(user) = self { Some(user) } else { None }
    }

    fn require_role(self, role: Role) -> Result<Arc<Principal>> {
        match self {
            Self::Anonymous(error) => Err(error),
            Self::User(user) if user.role >= role => Ok(user),
            _ => {
                Err(Code::FORBIDDEN.error(format!("this route needs a token with the role {role}")))
            }
        }
    }

    fn require_key(self, scope: Scope) -> Result<Arc<ApiKey>> {
        match self {
            Self::Anonymous(error) => Err(error),
            Self::Key(key) => key.require(scope).map(|()| key),
            Self::User(_) => Err(Code::FORBIDDEN.error("this route needs an API key")),
        }
    }
}

/// Any user.
pub struct SignedIn(pub Arc<Principal>);
/// An organizer or an admin.
pub struct Organizer(pub Arc<Principal>);
pub struct Admin(pub Arc<Principal>);
/// An API key with the scope `check_in`.
pub struct Gate(pub Arc<ApiKey>);
/// An API key with the scope `read`, `book` or `manage`.
pub struct Reader(pub Arc<ApiKey>);
/// An API key with the scope `book` or `manage`.
pub struct Booker(pub Arc<ApiKey>);
/// An API key with the scope `manage`.
pub struct Manager(pub Arc<ApiKey>);

macro_rules! extractor {
    ($type:ty, $check:expr) => {
        impl<S: Sync> FromRequestParts<S> for $type {
            type Rejection = Error;

            async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
                let caller = parts.extensions.get::<Caller>().cloned();
                caller.ok_or_else(|| Error::internal("route is outside the API")).and_then($check)
            }
        }
    };
}

extractor!(Caller, Ok);
extractor!(SignedIn, |caller| caller.require_role(Role::User).map(Self));
extractor!(Organizer, |caller| caller.require_role(Role::Organizer).map(Self));
extractor!(Admin, |caller| caller.require_role(Role::Admin).map(Self));

/// An organisation's key must also reach the trip that the path parameter `trip` names.
async fn api_key(parts: &mut Parts, scope: Scope) -> Result<Arc<ApiKey>> {
    let key = Caller::from_request_parts(parts, &()).await?.require_key(scope)?;
    if key.org().is_some() {
        let path = RawPathParams::from_request_parts(parts, &()).await;
        let path = path.map_err(|error| Error::invalid("path", error))?;
        if let Some((_, trip)) = path.iter().find(|(name, _)| *name == "trip") {
            key.require_trip(trip)?;
        }
    }
    Ok(key)
}

macro_rules! key_extractor {
    ($type:ty, $scope:expr) => {
        impl<S: Sync> FromRequestParts<S> for $type {
            type Rejection = Error;

            async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
                api_key(parts, $scope).await.map(Self)
            }
        }
    };
}

key_extractor!(Gate, Scope::CheckIn);
key_extractor!(Reader, Scope::Read);
key_extractor!(Booker, Scope::Book);
key_extractor!(Manager, Scope::Manage);
