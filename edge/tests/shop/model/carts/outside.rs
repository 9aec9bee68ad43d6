//! What the integrator's server and other interfaces do to a cart.

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

use super::steps::TOKEN_ROUNDS;
use super::world::{Cart, Place, SKIPPED, World, sorted, zone_of};
use crate::app::http::Reply;

impl World<'_> {
    pub(super) async fn send_checkout(&self, tab: usize) -> Result<Reply> {
        let body = json!({"version": self.tabs[tab].cart.version});
        self.app.gateway.post(&format!("{}/checkout", self.token_path), body).await
    }

    /// The places and the total are those that the tab shows.
    pub(super) async fn record_checkout(&mut self, tab: usize, reply: &Reply) -> Result<()> {
        let summary = |cart: &Cart| {
            let places = cart.places.iter().cloned();
            (sorted(places.map(|it| (it.id, it.seat, it.ticket_type, it.price))), cart.total)
        };
        let charged = self.verified(&reply.data).await?;
        let seen = &self.tabs[tab].cart;
        ensure!(summary(&charged) == summary(seen), "saw {seen:?}, and pays for {charged:?}");
        self.is_frozen = true;
        Ok(())
    }

    pub(super) async fn checkout(&mut self, tab: usize) -> Result<String> {
        let was_current = self.is_current(&self.tabs[tab].cart).await?;
        let reply = self.send_checkout(tab).await?;
        self.check_version(tab, was_current, &reply)?;
        match reply.code() {
            "OK" => self.record_checkout(tab, &reply).await?,
            "CART_CHANGED" => self.show(tab, &reply.error["details"]).await?,
            code => ensure!(code == "CART_EMPTY" && self.places.is_empty(), "{reply:?}"),
        }
        Ok(reply.code().to_owned())
    }

    pub(super) async fn renew(
        &mut self,
        tab: usize,
        reopen: bool,
        max_places: Option<u32>,
    ) -> Result<String> {
        let path = format!("{}/{}", self.token_path, if reopen { "reopen" } else { "renew" });
        let terms = max_places.map(|limit| self.terms(limit, self.surcharge + 1));
        let reply = self.app.gateway.post(&path, json!({"terms": terms})).await?;
        let expected = match max_places {
            Some(_) if self.is_frozen && !reopen => "CART_FROZEN",
            Some(limit) if self.places.len() > limit as usize => "TOKEN_LIMIT_EXCEEDED",
            _ => "OK",
        };
        ensure!(reply.code() == expected, "expected {expected}: {reply:?}");
        if reply.is_ok() {
            self.is_frozen &= !reopen;
            self.token_ends = self.round + TOKEN_ROUNDS;
            if let Some(limit) = max_places {
                self.max_places = limit;
                self.surcharge += 1;
                self.changes += 1;
            }
            self.open_tab(tab, &reply.data).await?;
        }
        Ok(expected.to_owned())
    }

    pub(super) async fn end(&mut self) -> Result<String> {
        let ended = self.app.gateway.delete(&self.token_path).await?.ok()?;
        self.tabs.iter_mut().for_each(|tab| tab.ends = 0);
        self.verified(&ended).await.map(|_| "OK".to_owned())
    }

    fn pick(&self, nth: usize) -> Option<Place> {
        self.places.values().cycle().nth(nth).cloned()
    }

    async fn command(&self, place: &Place, name: &str, body: Value) -> Result<Reply> {
        let path = format!("trips/{}/holds/{}/{name}", place.trip_id, place.hold_id);
        let http = self.app.gateway.header("idempotency-key", &self.app.unique("key"));
        http.post(&path, body).await
    }

    pub(super) async fn release(&mut self, nth: usize) -> Result<String> {
        let Some(place) = self.pick(nth) else { return Ok(SKIPPED.to_owned()) };
        let reply = self.command(&place, "release", json!({})).await?;
        if reply.is_ok() {
            self.places.retain(|_, it| it.hold_id != place.hold_id);
            self.changes += 1;
        }
        Ok(reply.code().to_owned())
    }

    pub(super) async fn confirm(&mut self, nth: usize) -> Result<String> {
        let Some(place) = self.pick(nth) else { return Ok(SKIPPED.to_owned()) };
        let reply = self.command(&place, "confirm", json!({})).await?;
        for sold in self.places.values_mut().filter(|it| it.hold_id == place.hold_id) {
            sold.ends = u32::MAX;
            sold.sold_with.get_or_insert(self.surcharge);
        }
        Ok(reply.code().to_owned())
    }

    pub(super) async fn swap(&mut self, nth: usize, seat: usize) -> Result<String> {
        let Some(place) = self.pick(nth) else { return Ok(SKIPPED.to_owned()) };
        let held = self.cluster_places().await?.into_iter();
        let mut seats = held.filter(|(_, hold, _)| *hold == place.hold_id).filter_map(|it| it.2);
        let Some(give) = seats.find(|seat| zone_of(seat) == "Standard") else {
            return Ok(SKIPPED.to_owned());
        };
        let trip = self.trips.iter().find(|trip| trip.id == place.trip_id).context("no trip")?;
        let body = json!({"give": [give], "take": [trip.seat(seat)]});
        let reply = self.command(&place, "swap", body).await?;
        self.changes += u32::from(reply.is_ok());
        Ok(reply.code().to_owned())
    }

    pub(super) async fn reseat(&mut self, trip: usize) -> Result<String> {
        let trip = &mut self.trips[trip];
        trip.offset += 10;
        let path = format!("trips/{}/update", trip.id);
        self.app.gateway.post(&path, json!({"layout": trip.layout()})).await?.ok()?;
        self.changes += 1;
        Ok("OK".to_owned())
    }
}
