//! Vehicles. The API calls them buses, but a train or a ferry is one too.

use base::config::Config;
use base::error::{Error, Result};
use base::store::{Executor, Transaction, row, sql};
use base::time::Time;
use base::version::Version;
use client_sdk::pb;
use sales::catalog::pricing::{self, Price};
use sales::catalog::shows::Offer;
use serde::Serialize;
use utoipa::ToSchema;

use super::layouts;

#[derive(Serialize, ToSchema)]
pub(super) struct Bus {
    pub(super) id: String,
    pub(super) plate: String,
    pub(super) name: String,
    pub(super) capacity: u32,
    pub(super) zones: Vec<String>,
    #[serde(skip)]
    pub(super) layout: String,
}
row!(Bus: id, plate, name, capacity, zones, layout);

impl Bus {
    pub(super) fn version(&self) -> Version {
        Version::of(&(&self.plate, &self.name, &self.layout))
    }

    pub(super) async fn wire_layout(&self) -> Result<pb::Layout> {
        Ok(layouts::parse(self).await?.to_wire())
    }

    /// Fails unless the prices fit this vehicle's zones and can be charged.
    pub(super) fn offer(
        &self,
        config: &Config,
        currency: &str,
        prices: &[Price],
        queued: bool,
    ) -> Result<Offer> {
        pricing::check(prices, &Vec::from_iter(self.zones.iter().map(String::as_str)))?;
        pricing::check_payable(config, currency, prices)?;
        Offer::new(currency, prices.to_vec(), queued)
    }
}

pub(super) async fn get(db: impl Executor, org: &str, id: &str) -> Result<Bus> {
    let select = sql!("SELECT * FROM buses WHERE tenant_id = $1 AND id = $2", org, id);
    select.optional(db).await?.ok_or_else(|| Error::not_found("bus"))
}

/// Whether a schedule or an upcoming trip uses the vehicle.
pub(super) async fn is_in_use(tx: &mut Transaction, id: &str) -> Result<bool> {
    let select = "SELECT (SELECT COUNT(*) FROM trip_schedules WHERE bus_id = $1)
        + (SELECT COUNT(*) FROM shows
            WHERE bus_id = $1 AND listed_until > $2 AND trip_state IN ('open', 'unpriced'))";
    Ok(sql!(select, id, Time::now()).count(&mut **tx).await? > 0)
}
