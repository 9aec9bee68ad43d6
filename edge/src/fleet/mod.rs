//! An organisation's vehicles, routes and schedules.

use crate::service::Service;

pub(crate) const SERVICE: Service = Service::NONE;
