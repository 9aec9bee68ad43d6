//! A show as the API returns it.

use base::config::Config;
use base::error::Result;
use base::time::Time;
use gateway::inventory::names::NamesId;
use gateway::inventory::views::Stop;
use serde::Serialize;
use utoipa::ToSchema;

use super::base_fares::BaseFares;
use super::refund_policy::RefundPolicy;
use super::shows::Show;
use super::time_zones;
use crate::app::App;

#[derive(Clone, Serialize, ToSchema)]
#[schema(as = Show)]
pub struct ShowView {
    id: String,
    trip_id: String,
    event_id: Option<String>,
    title: String,
    venue: String,
    /// The event's description, if it has one. Only `GET /shows/{id}` returns it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) description: Option<String>,
    stops: Vec<Stop>,
    /// When each stop counts as left, which ends the sale from there. It differs from the stop's
    /// times if staff have corrected the trip's progress.
    left_at: Vec<Option<Time>>,
    /// Send it as `if_names` with the seats, zone and stops that a buyer has chosen.
    names_id: Option<NamesId>,
    /// The local time zone of each stop.
    time_zones: Vec<String>,
    starts_at: Option<Time>,
    ends_at: Option<Time>,
    currency: String,
    /// The cheapest ticket for the whole trip. For buyers, it is that of an adult, with the open
    /// fare classes and the price rules. Null if no zone has a price for that ride.
    min_price: Option<i64>,
    waiting_room: bool,
    /// Whether buyers must queue now, because of `waiting_room` or the load.
    waiting_room_active: bool,
    /// Null is a full refund and a free exchange until the start.
    refund_policy: Option<RefundPolicy>,
    /// After the show got a layout: present if its positions and labels were not stored.
    /// Also names the parts of a seat list that were not used. After a cancellation: names the
    /// orders that get no refund.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

impl ShowView {
    pub async fn load(app: &App, show: &Show) -> Result<Self> {
        let fares = BaseFares::load(app, show, show.terms.legs(None)?).await?;
        let min_price = show.terms.zones.iter().filter_map(|zone| fares.of(zone).ok()).min();
        Ok(Self::new(show, min_price, &app.config))
    }

    /// Like [`Self::load`], with the lowest price that an adult can buy at.
    pub(super) async fn for_buyers(app: &App, show: &Show) -> Result<Self> {
        Ok(Self::new(show, app.pricing.lowest_price(app, show).await?, &app.config))
    }

    fn new(show: &Show, min_price: Option<i64>, config: &Config) -> Self {
        let terms = &show.terms;
        let zone = |stop: &Stop| time_zones::name(&show.time_zone(stop, config));
        Self {
            id: show.id.clone(),
            trip_id: show.trip_id.to_string(),
            event_id: show.event_id.clone(),
            title: show.title.clone(),
            venue: show.venue.clone(),
            description: None,
            stops: terms.stops.clone(),
            left_at: (0..=terms.leg_count()).map(|stop| terms.left_at(stop)).collect(),
            names_id: terms.names_id,
            time_zones: terms.stops.iter().map(zone).collect(),
            starts_at: terms.stops.first().and_then(|stop| stop.departure),
            ends_at: terms.stops.last().and_then(|stop| stop.arrival),
            currency: terms.currency.clone(),
            min_price,
            waiting_room: terms.waiting_room,
            waiting_room_active: show.needs_pass(),
            refund_policy: show.refund_policy,
            warning: None,
        }
    }
}
