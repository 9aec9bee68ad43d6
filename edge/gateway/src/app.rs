//! The state of this layer, and its services.

use std::sync::Arc;

use base::error::Result;

use crate::history::Monitor;
use crate::inventory::cache::TripCache;
use crate::inventory::seating::plans::Plans;
use crate::inventory::seating::streams::Streams;
use crate::inventory::watch::Watches;
use crate::sinks::Sink;
use crate::waiting_room::WaitingRooms;

pub type App = Arc<Services>;
pub type Routes = base::service::Routes<App>;
pub type Service = base::service::Service<App>;
pub type Tasks<'a> = base::jobs::Tasks<'a, App>;

pub const SERVICES: &[Service] = &[
    crate::history::SERVICE,
    crate::inventory::SERVICE,
    crate::inventory::seating::SERVICE,
    crate::picker::SERVICE,
    crate::sinks::SERVICE,
    crate::waiting_room::SERVICE,
];

pub struct Services {
    below: identity::app::App,
    pub history: Monitor,
    pub trips: TripCache,
    pub watches: Watches,
    pub(crate) plans: Plans,
    pub(crate) streams: Streams,
    pub sinks: Vec<Arc<Sink>>,
    pub(crate) rooms: WaitingRooms,
}
base::layer!(Services, identity::app::App);

impl Services {
    pub fn new(below: identity::app::App) -> Result<App> {
        let config = &below.config;
        let store = &below.store;
        Ok(Arc::new(Self {
            history: Monitor::default(),
            trips: TripCache::new(below.cluster.clone()),
            watches: Watches::new(below.cluster.clone()),
            plans: Plans::new(),
            streams: Streams::default(),
            sinks: Sink::all(config, store, &below.cluster)?,
            rooms: WaitingRooms::new(store),
            below,
        }))
    }
}
