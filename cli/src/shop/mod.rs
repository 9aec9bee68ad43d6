//! The commands of a shop's operator and staff. Some need only the gateway.

pub(crate) mod api_key;
#[cfg(feature = "edge")]
pub(crate) mod check_in;
pub(crate) mod edge;
#[cfg(feature = "edge")]
pub(crate) mod price_changes;
#[cfg(feature = "edge")]
pub(crate) mod publish;
#[cfg(feature = "edge")]
pub(crate) mod saga;
pub(crate) mod user;

use crate::base::escape;
use crate::base::failure::{Exit, Failure};

impl From<::edge::Error> for Failure {
    fn from(error: ::edge::Error) -> Self {
        let exit = match error.status() {
            400 => Exit::Usage,
            404 => Exit::NotFound,
            401..500 => Exit::Refused,
            503 | 504 => Exit::Unavailable,
            _ => Exit::Failed,
        };
        Self::with_exit(exit, escape::inline(&error.to_string()))
    }
}
