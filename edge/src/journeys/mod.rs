//! Orders of several trips, reserved and paid together.

use crate::service::Service;

pub(crate) const SERVICE: Service = Service::NONE;
