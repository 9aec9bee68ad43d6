//! Search between two stops, and station autocomplete.

use crate::config::Config;
use crate::error::Result;
use crate::service::Service;
use crate::store::Store;

pub(crate) const SERVICE: Service = Service::NONE;

pub(crate) struct Search;

impl Search {
    pub(crate) async fn new(_config: &Config, _store: &Store) -> Result<Self> {
        Ok(Self)
    }
}
