//! What a buyer does in two tabs. A tab knows only the cart that it was last sent.

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

use super::steps::{Delivery, Edit, HOLD_ROUNDS};
use super::world::{Cart, Place, SKIPPED, World, sorted, zone_of};
use crate::app::TestApp;
use crate::app::http::{Http, Reply};

pub(super) struct Tab {
    http: Http,
    /// The first round in which its secret is invalid.
    pub(super) ends: u32,
    pub(super) cart: Cart,
    /// `World::changes` when it was sent the cart.
    seen: u32,
    lost: Option<Request>,
}

impl Tab {
    pub(super) fn new(app: &TestApp) -> Self {
        Self { http: app.public.clone(), ends: 0, cart: Cart::default(), seen: 0, lost: None }
    }
}

/// A change, with what it should do.
struct Request {
    key: String,
    path: String,
    body: Value,
    remove: Vec<String>,
    /// The zone of each place to add, and whether it is a child's.
    add: Vec<(String, bool)>,
}

impl World<'_> {
    pub(super) async fn open_tab(&mut self, tab: usize, token: &Value) -> Result<()> {
        let secret = token["token"].as_str().context("no token")?;
        self.tabs[tab].http = self.app.public.header("authorization", &format!("Bearer {secret}"));
        self.tabs[tab].ends = self.token_ends;
        let session = self.tabs[tab].http.get("picker/session").await?.ok()?;
        self.show(tab, &session).await
    }

    pub(super) async fn show(&mut self, tab: usize, data: &Value) -> Result<()> {
        let cart = self.verified(data).await?;
        for other in &self.tabs {
            ensure!(cart.version >= other.cart.version, "the version has decreased");
        }
        self.tabs[tab].cart = cart;
        self.tabs[tab].seen = self.changes;
        Ok(())
    }

    pub(super) async fn reload(&mut self, tab: usize) -> Result<String> {
        let reply = self.tabs[tab].http.get("picker/session").await?;
        self.check_access(tab, &reply)?;
        if !reply.is_ok() {
            return self.renew(tab, false, None).await;
        }
        self.show(tab, &reply.data).await.map(|()| "OK".to_owned())
    }

    fn check_access(&self, tab: usize, reply: &Reply) -> Result<()> {
        let has_ended = self.tabs[tab].ends <= self.round;
        ensure!(has_ended == (reply.status == 401), "wrong access: {reply:?}");
        Ok(())
    }

    /// A request succeeds only on the present cart, and is not called stale without a cause.
    pub(super) fn check_version(&self, tab: usize, was_current: bool, reply: &Reply) -> Result<()> {
        let Tab { cart, seen, .. } = &self.tabs[tab];
        ensure!(was_current || !reply.is_ok(), "a request succeeded on the outdated {cart:?}");
        ensure!(reply.code() != "CART_CHANGED" || *seen != self.changes, "nothing has changed");
        Ok(())
    }

    /// Shows the session of a reply or a refusal.
    async fn receive(&mut self, tab: usize, reply: &Reply) -> Result<String> {
        self.check_access(tab, reply)?;
        match reply.code() {
            "OK" => self.show(tab, &reply.data).await?,
            "CART_CHANGED" | "CART_FROZEN" => {
                ensure!(self.is_frozen == (reply.code() == "CART_FROZEN"), "wrong state");
                self.show(tab, &reply.error["details"]["session"]).await?;
            }
            _ => {}
        }
        Ok(reply.code().to_owned())
    }

    fn request(&self, tab: usize, edit: Edit) -> Request {
        let trip = &self.trips[edit.trip];
        let cart = &self.tabs[tab].cart;
        let on_trip = cart.places.iter().filter(|place| place.trip_id == trip.id);
        let remove = edit.remove.and_then(|nth| on_trip.cycle().nth(nth));
        let remove = Vec::from_iter(remove.map(|place| place.id.clone()));
        let mut places = Vec::new();
        let mut add = Vec::new();
        let mut push = |mut place: Value, zone: &str, child: bool| {
            place["ticket_type"] = json!(child.then_some("child"));
            places.push(place);
            add.push((zone.to_owned(), child));
        };
        for (at, seat) in edit.seats.into_iter().enumerate() {
            let Some(seat) = seat.map(|seat| trip.seat(seat)) else { continue };
            push(json!({"seat": seat}), zone_of(&seat), at == 0);
        }
        for at in 0..edit.standing {
            push(json!({"zone": "Floor"}), "Floor", at == 0);
        }
        let best = edit.best.then(|| json!({"quantity": 2, "zone": "Standard"}));
        add.extend(vec![("Standard".to_owned(), false); 2 * usize::from(edit.best)]);
        let body = json!({"version": cart.version, "remove": remove, "add": places, "best": best});
        let path = format!("picker/trips/{}/cart", trip.id);
        Request { key: self.app.unique("key"), path, body, remove, add }
    }

    async fn send(&self, tab: usize, request: &Request) -> Result<Reply> {
        let http = self.tabs[tab].http.header("idempotency-key", &request.key);
        http.post(&request.path, request.body.clone()).await
    }

    /// Counts a change that has succeeded. Only the ids are taken from the reply.
    fn record(&mut self, remove: &[String], add: &[(String, bool)], reply: &Reply) -> Result<()> {
        ensure!(!self.is_frozen, "a frozen cart was changed");
        self.places.retain(|id, _| !remove.contains(id));
        let mut added = Vec::new();
        let ends = self.token_ends.min(self.round + HOLD_ROUNDS);
        for shown in Cart::of(&reply.data)?.places {
            if let Some(place) = self.places.get_mut(&shown.id) {
                place.hold_id = shown.hold_id;
                continue;
            }
            let trip_id = shown.trip_id;
            let hold_id = shown.hold_id;
            let child = shown.ticket_type == "child";
            added.push((shown.zone.clone(), child));
            let place = Place { trip_id, hold_id, zone: shown.zone, child, ends, sold_with: None };
            self.places.insert(shown.id, place);
        }
        ensure!(sorted(added.iter()) == sorted(add.iter()), "asked for {add:?}, got {added:?}");
        self.changes += u32::from(!remove.is_empty() || !add.is_empty());
        Ok(())
    }

    pub(super) async fn change(&mut self, tab: usize, edit: Edit, how: Delivery) -> Result<String> {
        let request = self.request(tab, edit);
        let was_current = self.is_current(&self.tabs[tab].cart).await?;
        let reply = if how == Delivery::Twice {
            let both = tokio::try_join!(self.send(tab, &request), self.send(tab, &request))?;
            if both.0.is_ok() { both.0 } else { both.1 }
        } else {
            self.send(tab, &request).await?
        };
        self.check_version(tab, was_current, &reply)?;
        if reply.code() == "TOKEN_LIMIT_EXCEEDED" {
            let size = self.places.len() + request.add.len() - request.remove.len();
            ensure!(size > self.max_places as usize, "{size} places are within the limit");
        }
        if reply.is_ok() {
            self.record(&request.remove, &request.add, &reply)?;
            if how == Delivery::ReplyLost {
                self.tabs[tab].lost = Some(request);
                return Ok("lost".to_owned());
            }
        }
        self.receive(tab, &reply).await
    }

    pub(super) async fn retry(&mut self, tab: usize) -> Result<String> {
        let Some(request) = self.tabs[tab].lost.take() else { return Ok(SKIPPED.to_owned()) };
        let reply = self.send(tab, &request).await?;
        ensure!(reply.is_ok() || reply.status == 401, "a retry was refused: {reply:?}");
        self.receive(tab, &reply).await
    }

    pub(super) async fn set_type(&mut self, tab: usize, nth: usize, child: bool) -> Result<String> {
        let Tab { http, cart, .. } = &self.tabs[tab];
        let Some(id) = cart.places.iter().cycle().nth(nth).map(|place| place.id.clone()) else {
            return Ok(SKIPPED.to_owned());
        };
        let was_current = self.is_current(cart).await?;
        let ticket_type = if child { "child" } else { "adult" };
        let body = json!({"version": cart.version, "ticket_type": ticket_type});
        let reply = http.put(&format!("picker/cart/places/{id}"), body).await?;
        self.check_version(tab, was_current, &reply)?;
        if reply.is_ok() {
            self.record(&[], &[], &reply)?;
            self.places.get_mut(&id).context("no such place")?.child = child;
            self.changes += 1;
        }
        self.receive(tab, &reply).await
    }

    pub(super) async fn replace(&mut self, tab: usize, trip: usize, seat: usize) -> Result<String> {
        let seat = self.trips[trip].seat(seat);
        let trip = self.trips[trip].id.clone();
        let path = format!("picker/trips/{trip}/selection");
        let reply = self.tabs[tab].http.put(&path, json!({"seats": [seat]})).await?;
        if reply.is_ok() {
            let held =
                self.places.iter().filter(|(_, it)| it.trip_id == trip && it.ends < u32::MAX);
            let remove = Vec::from_iter(held.map(|(id, _)| id.clone()));
            self.record(&remove, &[(zone_of(&seat).to_owned(), false)], &reply)?;
        }
        self.receive(tab, &reply).await
    }

    /// Of two requests for one version, at most one may take effect.
    pub(super) async fn race(&mut self, edit: Edit, other: Option<Edit>) -> Result<String> {
        for tab in 0..2 {
            self.reload(tab).await?;
        }
        let first = self.request(0, edit);
        let second = other.map(|edit| self.request(1, edit));
        let is_empty = |request: &Request| request.add.is_empty() && request.remove.is_empty();
        if is_empty(&first) || second.as_ref().is_some_and(is_empty) {
            return Ok(SKIPPED.to_owned());
        }
        let send_second = async {
            match &second {
                Some(request) => self.send(1, request).await,
                None => self.send_checkout(1).await,
            }
        };
        let replies = tokio::try_join!(self.send(0, &first), send_second)?;
        ensure!(!(replies.0.is_ok() && replies.1.is_ok()), "both succeeded: {replies:?}");
        if replies.0.is_ok() {
            self.record(&first.remove, &first.add, &replies.0)?;
        } else if replies.1.is_ok() {
            match second {
                Some(second) => self.record(&second.remove, &second.add, &replies.1)?,
                None => self.record_checkout(1, &replies.1).await?,
            }
        }
        Ok(replies.0.code().to_owned())
    }
}
