//! An organisation's price rules.

use crate::config::Config;
use crate::error::Result;
use crate::service::Service;
use crate::store::Store;

pub(crate) const SERVICE: Service = Service::NONE;

pub(crate) struct Pricing;

impl Pricing {
    pub(crate) async fn new(_config: &Config, _store: &Store) -> Result<Self> {
        Ok(Self)
    }
}
