//! The state of this layer, and its services.

use std::sync::{Arc, OnceLock, Weak};

use base::error::{Error, Result};
use base::turns::Turns;

use crate::admission::limits::OverLimit;
use crate::admission::load::Load;
use crate::admission::queue::ReserveQueue;
use crate::admission::writer::BookingWriter;
use crate::catalog::cache::ShowCache;
use crate::guests::GuestCheckout;
use crate::hooks::Hooks;
use crate::orders::Order;
use crate::orders::bookings::Booking;
use crate::payments::Provider;
use crate::pricing::Pricing;
use crate::seasons::AvailabilityCache;
use crate::tickets;

pub type App = Arc<Services>;
pub type Routes = base::service::Routes<App>;
pub type Service = base::service::Service<App>;
pub type Tasks<'a> = base::jobs::Tasks<'a, App>;

pub const SERVICES: &[Service] = &[
    crate::admission::SERVICE,
    crate::after_sale::SERVICE,
    crate::catalog::SERVICE,
    crate::catalog::halls::SERVICE,
    crate::counter::SERVICE,
    crate::follower::SERVICE,
    crate::guests::SERVICE,
    crate::journeys::SERVICE,
    crate::orders::SERVICE,
    crate::pricing::SERVICE,
    crate::receipts::SERVICE,
    crate::seasons::SERVICE,
    crate::seat_maps::SERVICE,
    crate::tickets::SERVICE,
];

pub struct Services {
    below: gateway::app::App,
    pub shows: ShowCache,
    pub booking_writer: BookingWriter,
    pub(crate) order_turns: Turns,
    pub(crate) show_turns: Turns,
    pub reserve_queue: ReserveQueue,
    pub over_limit: OverLimit,
    pub load: Load,
    pub(crate) guest_checkout: GuestCheckout,
    pub pricing: Pricing,
    pub(crate) seasons: AvailabilityCache,
    pub provider: Option<Provider>,
    /// Weak, because the layer above owns this one.
    hooks: OnceLock<Weak<dyn Hooks>>,
}
base::layer!(Services, gateway::app::App);

impl Services {
    pub async fn new(below: gateway::app::App) -> Result<App> {
        let config = &below.config;
        let store = &below.store;
        tickets::keys::ensure(store).await?;
        tickets::keys::list_voids_once(store).await?;
        let shows = ShowCache::new(store.clone());
        let cache = shows.clone();
        below.history.on_change(move || cache.clear());
        below.history.counter.keep_for(crate::payments::default_deployment_id(store));
        Ok(Arc::new(Self {
            shows,
            booking_writer: BookingWriter::spawn(store.clone()),
            order_turns: Turns::default(),
            show_turns: Turns::default(),
            reserve_queue: ReserveQueue::spawn(config, store.clone()),
            over_limit: OverLimit::default(),
            load: Load::default(),
            guest_checkout: GuestCheckout::default(),
            pricing: Pricing::new(store),
            seasons: AvailabilityCache::default(),
            provider: Provider::new(config, store)?,
            hooks: OnceLock::new(),
            below,
        }))
    }

    pub fn register(&self, hooks: &Arc<impl Hooks + 'static>) {
        self.hooks.get_or_init(|| Arc::downgrade(hooks) as Weak<dyn Hooks>);
    }

    /// The saga's hook into admission, which is built on orders.
    pub(crate) async fn complete_amendment(self: &Arc<Self>, booking: &Booking) -> Result<()> {
        crate::admission::amend::complete(self, booking).await.map(drop)
    }

    /// Likewise, for an order that was paid after its deadline.
    pub(crate) async fn readmit(self: &Arc<Self>, order: &Order) -> Result<bool> {
        crate::admission::late_payment::readmit(self, order).await
    }

    pub(crate) fn hooks(&self) -> Result<Arc<dyn Hooks>> {
        let hooks = self.hooks.get().and_then(Weak::upgrade);
        hooks.ok_or_else(|| Error::unavailable("the shop", "it has stopped"))
    }
}
