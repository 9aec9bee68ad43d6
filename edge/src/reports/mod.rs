//! Sales and occupancy reports.

use crate::service::Service;

pub(crate) const SERVICE: Service = Service::NONE;
