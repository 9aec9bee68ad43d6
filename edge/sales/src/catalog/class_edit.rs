//! Changes a show's fare classes. Only what a caller names is sent to the cluster, so the limits of
//! a revenue management system stay.

use base::error::{Error, Result};
use base::validate;
use base::version::Version;
use client_sdk::{SetClass, SetClasses, pb};

use super::classes::{self, REGULAR};
use super::shows::{self, Show};
use super::{edit, sync};
use crate::app::App;
use crate::payments::amounts;

/// The cluster's limit.
const MAX_NAME_BYTES: usize = 32;
/// A class with a price has that as its rank. The others cost the ordinary fare and follow.
const FIRST_UNPRICED_RANK: u32 = 1 << 31;

pub(super) fn valid_name(field: &str, name: &str) -> Result<String> {
    let name = validate::line(field, name, 1..=MAX_NAME_BYTES)?;
    if name.len() > MAX_NAME_BYTES {
        return Err(Error::invalid(field, format!("must fit in {MAX_NAME_BYTES} bytes")));
    } else if name == REGULAR {
        return Err(Error::invalid(field, "regular is the name of the ordinary fare"));
    }
    Ok(name)
}

/// The version of what a form for one entry of a class replaces.
pub(crate) fn version(show: &Show, entry: Option<&pb::FareClass>) -> Version {
    Version::of(&entry.map(|entry| (show.class_prices.of(&entry.name), entry.limit)))
}

/// Puts the changed classes on sale.
pub(crate) async fn publish(app: &App, show: &Show) -> Result<()> {
    app.trips.record_update(&show.trip_id).await;
    sync::run(app, &show.trip_id, None).await
}

/// A change of one class. Repeating the request completes one that was interrupted.
pub(crate) struct ClassEdit<'a> {
    app: &'a App,
    show: &'a Show,
    pub(crate) name: String,
    /// The entries of all classes before the change.
    before: Vec<pb::FareClass>,
    /// Of the trip in which `before` names its zones.
    pub(crate) names_id: u64,
}

impl<'a> ClassEdit<'a> {
    #[base::boxed]
    pub(crate) async fn new(app: &'a App, show: &'a Show, name: &str) -> Result<Self> {
        let name = valid_name("class", name)?;
        let trip = edit::live_trip(app, show).await?;
        let names_id = trip.names_id;
        Ok(Self { app, show, name, before: trip.classes, names_id })
    }

    pub(crate) fn is_new(&self) -> bool {
        self.zones(&self.name).is_empty()
    }

    pub(crate) fn exists_in(&self, zone: Option<&str>) -> bool {
        self.entry(zone).is_some()
    }

    pub(crate) fn entry(&self, zone: Option<&str>) -> Option<&pb::FareClass> {
        self.before.iter().find(|it| it.name == self.name && it.zone == zone.unwrap_or_default())
    }

    /// The zones in which a class has an entry.
    fn zones(&self, name: &str) -> Vec<String> {
        self.before.iter().filter(|it| it.name == name).map(|it| it.zone.clone()).collect()
    }

    #[base::boxed]
    pub(crate) async fn set(
        &self,
        amount: Option<u32>,
        limit: Option<u32>,
        zone: Option<String>,
    ) -> Result<()> {
        let Self { app, show, name, .. } = self;
        let zone = zone.unwrap_or_default();
        let entry = |zone: &str| SetClass::new(&show.trip_id, name).zone(zone);
        let mut zones = self.zones(name);
        let price = show.class_prices.of(name);
        if let Some(amount) = amount.filter(|&amount| amount > 0) {
            amounts::check_price(&app.config, &show.terms.currency, amount, 0)?;
        }
        let is_new = zones.is_empty();
        if is_new && (amount.is_none() || limit.is_none()) {
            let field = if amount.is_none() { "amount" } else { "limit" };
            return Err(Error::invalid(field, "is required for a new class"));
        }
        let new_price = amount.filter(|&it| is_new || price != Some(it));
        let mut changes = Vec::new();
        if limit.is_some() && !zones.contains(&zone) {
            // The amount is meant for the added zone, but would be charged in the others too.
            if !is_new && price.is_some() && new_price.is_some() {
                let reason = "a class has one price in all its zones; give this one another name";
                return Err(Error::invalid("amount", reason));
            }
            changes.push(entry(&zone).limit(0));
            zones.push(zone.clone());
        }
        if let Some(amount) = new_price {
            changes.extend(zones.iter().map(|zone| entry(zone).rank(amount.min(u32::MAX - 1))));
        }
        if amount.is_some() {
            changes.extend(self.rank_unpriced_last().await?);
        }
        if self.zones(REGULAR).is_empty() {
            changes.push(SetClass::new(&show.trip_id, REGULAR).rank(u32::MAX));
        }
        if new_price.is_some() {
            // The price is in the database. The new places go on sale only once they have it.
            self.send(std::mem::take(&mut changes)).await?;
            self.set_price(new_price).await?;
        }
        changes.extend(limit.map(|limit| entry(&zone).limit(limit)));
        self.send(changes).await
    }

    /// Without its last class, the show sells as if it never had one.
    #[base::boxed]
    pub(crate) async fn remove(&self) -> Result<()> {
        let is_last = self.before.iter().all(|it| it.name == self.name || it.name == REGULAR);
        let removed = self.before.iter().filter(|it| is_last || it.name == self.name);
        let changes = removed
            .map(|it| SetClass::remove(&self.show.trip_id, &it.name).zone(&it.zone))
            .collect();
        self.send(changes).await?;
        self.set_price(None).await
    }

    /// Another system's classes keep their order. Otherwise the cluster would choose them first.
    async fn rank_unpriced_last(&self) -> Result<Vec<SetClass>> {
        let prices = shows::get(&self.app.store, &self.show.id).await?.class_prices;
        let unpriced = self.before.iter().filter(|it| {
            it.rank < FIRST_UNPRICED_RANK && it.name != self.name && prices.of(&it.name).is_none()
        });
        let entry = |it: &pb::FareClass| SetClass::new(&self.show.trip_id, &it.name).zone(&it.zone);
        Ok(unpriced.map(|it| entry(it).rank(FIRST_UNPRICED_RANK + it.rank)).collect())
    }

    async fn send(&self, changes: Vec<SetClass>) -> Result<()> {
        let cluster = &self.app.cluster;
        let trip = &self.show.trip_id;
        if changes.len() > 1 {
            let request = SetClasses::new(trip, changes).if_names(self.names_id);
            return cluster.call(trip, |client| client.set_classes(request)).await.map(drop);
        }
        for change in changes {
            cluster.call(trip, |client| client.set_class(change.if_names(self.names_id))).await?;
        }
        Ok(())
    }

    async fn set_price(&self, amount: Option<u32>) -> Result<()> {
        let mut tx = self.app.store.begin().await?;
        classes::set_price(&mut tx, &self.show.id, &self.name, amount).await?;
        tx.commit().await
    }
}
