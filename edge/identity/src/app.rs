//! The state of this layer, and its services.

use std::sync::Arc;

use base::config::Config;
use base::error::Result;

use crate::auth::Authenticator;
use crate::orgs::tenants::Tenants;

pub type App = Arc<Services>;
pub type Routes = base::service::Routes<App>;
pub type Service = base::service::Service<App>;
pub type Tasks<'a> = base::jobs::Tasks<'a, App>;

pub const SERVICES: &[Service] = &[
    crate::audit::SERVICE,
    crate::audit_search::SERVICE,
    crate::auth::SERVICE,
    crate::orgs::SERVICE,
    crate::personal_data::SERVICE,
];

pub struct Services {
    below: base::app::App,
    pub auth: Authenticator,
    pub tenants: Option<Tenants>,
    /// Whether a template file with this name exists.
    pub has_template: fn(&Config, &str) -> bool,
}
base::layer!(Services, base::app::App);

impl Services {
    pub async fn new(
        below: base::app::App,
        has_template: fn(&Config, &str) -> bool,
    ) -> Result<App> {
        crate::orgs::personal::complete_migrated(&below).await?;
        let config = &below.config;
        let store = &below.store;
        Ok(Arc::new(Self {
            auth: Authenticator::new(config, store).await?,
            tenants: Tenants::new(config)?,
            has_template,
            below,
        }))
    }
}
