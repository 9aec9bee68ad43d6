//! What an integrator's server does to a cart: freezing it, reopening it and renewing its token.

use base::error::{Code, Error, Result};
use base::store::columns::to_json;
use identity::auth::api_keys::ApiKey;
use serde_json::json;
use tokio::time::Instant;

use super::cart::Cart;
use super::places::CartHold;
use super::positions::QueueTokens;
use super::terms::Terms;
use super::tokens::Token;
use super::updates::translate;
use super::views::PickerCart;
use crate::app::App;
use crate::inventory::seating::layout_changing;

const CART_EMPTY: Code = Code::new("CART_EMPTY", 409);

/// Freezes the cart if it has the version that the buyer saw.
pub(super) async fn freeze(app: &App, mut token: Token, version: u32) -> Result<Cart> {
    let started = Instant::now();
    loop {
        let mut cart = Cart::read_unlocked(app, token, started).await?;
        let checked = cart.check_version(version).and_then(|()| cart.check_priced());
        checked.map_err(|error| error.detail("cart", json!(PickerCart::new(&cart))))?;
        if cart.holds.is_empty() {
            return Err(CART_EMPTY.error("the cart has no places"));
        }
        let places = cart.quoted_places(|_| true);
        if cart.token.freeze(app, places).await? {
            return Ok(cart);
        }
        token = cart.token.wait(app, started).await?;
    }
}

/// Gives the token a new lifetime, and with `reopen` ends a checkout. `terms` must be bound.
pub(super) async fn renew(
    app: &App,
    mut token: Token,
    key: &ApiKey,
    terms: Option<&Terms>,
    reopen: bool,
    queue: &QueueTokens,
) -> Result<Token> {
    let started = Instant::now();
    loop {
        if let Some(terms) = terms.filter(|terms| to_json(terms) != to_json(&token.written)) {
            let mut cart = Cart::read_unlocked(app, token, started).await?;
            if !reopen {
                cart.check_open()?;
            }
            check_covers(&in_names_of(app, terms, &cart).await?, &cart)?;
            // Terms for the present names also settle the price of a seat that an update has moved.
            for place in cart.holds.iter_mut().flat_map(|hold| &mut hold.places) {
                let names = |terms: &Terms| terms.trip(&place.trip_id).map(|trip| trip.names_id);
                if names(terms) == names(&cart.token.terms) {
                    place.moved_from = None;
                }
            }
            let places = cart.stored_places();
            token = cart.token;
            token.row.places = places;
        }
        let checkout_version = token.row.checkout_version.filter(|_| !reopen);
        if token.renew(app, key, terms.unwrap_or(&token.written), checkout_version, queue).await? {
            return token.reload(app).await;
        }
        token = token.wait(app, started).await?;
    }
}

/// Translates the terms of the trips on which the cart has places.
async fn in_names_of(app: &App, terms: &Terms, cart: &Cart) -> Result<Terms> {
    let mut translated = terms.clone();
    for trip in &mut translated.trips {
        if cart.places().all(|place| place.trip_id != trip.trip_id) {
            continue;
        }
        let (present, read) = translate(app, terms, trip).await?;
        if read.names_id != cart.token.trip(&trip.trip_id)?.names_id {
            return Err(layout_changing(&trip.trip_id.parse()?));
        }
        *trip = present;
    }
    Ok(translated)
}

/// Refuses terms under which the cart could not have been filled.
fn check_covers(terms: &Terms, cart: &Cart) -> Result<()> {
    if terms.buyer_id != cart.token.terms.buyer_id {
        return Err(Error::invalid("buyer_id", "cannot change, because the holds have it"));
    }
    let has_fixed_price =
        |hold: &CartHold| !hold.is_held() && hold.places.iter().any(|place| place.price.is_some());
    if terms.currency() != cart.token.terms.currency() && cart.holds.iter().any(has_fixed_price) {
        let message = "the currency cannot change, because a place is being paid for or sold";
        return Err(Code::CONFLICT.error(message));
    }
    terms.check_limit(cart.size().into(), 0)?;
    for hold in &cart.holds {
        for place in &hold.places {
            // The buyer has not chosen the stops that an update has left to a ride.
            let checked = match hold.hold.ride {
                Some(_) => Ok(()),
                None => terms.check_ride(&place.trip_id, place.from_stop, place.to_stop),
            };
            checked
                .and_then(|()| match hold.is_held() {
                    true => terms.check_for_sale(&place.trip_id, &place.zone),
                    false => Ok(()),
                })
                .map_err(|error| {
                    let message = format!("the terms exclude a place of the cart: {error}");
                    Code::CONFLICT.error(message).detail("hold_id", hold.id.as_str())
                })?;
        }
    }
    Ok(())
}
