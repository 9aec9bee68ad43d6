//! The state of this layer, and its services.

use std::sync::Arc;

use base::error::Result;

use crate::fraud::Fraud;
use crate::notifications::Notifier;
use crate::pdfs::Pdfs;
use crate::search::Search;

pub type App = Arc<Services>;
pub type Routes = base::service::Routes<App>;
pub type Service = base::service::Service<App>;
pub type Tasks<'a> = base::jobs::Tasks<'a, App>;

pub const SERVICES: &[Service] = &[
    crate::fleet::SERVICE,
    crate::fraud::SERVICE,
    crate::notifications::SERVICE,
    crate::orders::SERVICE,
    crate::pdfs::SERVICE,
    crate::reports::SERVICE,
    crate::retention::SERVICE,
    crate::search::SERVICE,
    crate::waiting_room::SERVICE,
    crate::waitlist::SERVICE,
];

pub struct Services {
    below: sales::app::App,
    pub search: Search,
    pub fraud: Fraud,
    pub notifier: Notifier,
    pub pdfs: Pdfs,
}
base::layer!(Services, sales::app::App);

impl Services {
    pub fn new(below: sales::app::App) -> Result<App> {
        let config = &below.config;
        let store = &below.store;
        crate::orders::sinks::check_kinds(config)?;
        let app = Arc::new(Self {
            search: Search::new(),
            fraud: Fraud::new(config, store)?,
            notifier: Notifier::new(config)?,
            pdfs: Pdfs::new(config)?,
            below,
        });
        app.register(&app);
        Ok(app)
    }
}
