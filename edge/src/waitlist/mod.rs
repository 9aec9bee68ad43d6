//! The waitlist of sold-out trips.

use crate::service::Service;

pub(crate) const SERVICE: Service = Service::NONE;
