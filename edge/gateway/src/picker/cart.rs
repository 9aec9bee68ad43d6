//! A token's places with their prices, and the version of that list.
//!
//! A version stands for exactly one digest, so a buyer who names a version has seen those places at
//! those prices. A read computes the [`Contents`] from the cluster, and then applies these rules in
//! order:
//!
//! 1. If a trip was updated or deleted meanwhile, the read starts again.
//! 2. If the digest is the stored one, the cart keeps its version.
//! 3. If a change may be running, a second read must find the same digest, or it starts again.
//! 4. The digest takes the next version. If another request was first, the read starts again.
//!
//! So a change counts whichever interface or process has made it. For example, a cart of version 3
//! has seats 5A and 5B, and the hold of 5B expires. The next read finds only 5A, and saves version
//! 4. A checkout that names version 3 then fails with `CART_CHANGED`.

use base::error::{Code, Error, Result};
use client_sdk::pb;
use tokio::time::Instant;

use super::contents::{Contents, Layouts};
use super::places::{CartHold, Place};
use super::terms::no_price;
use super::tokens::{Quote, StoredPlace, Token, in_flight};
use super::updates::terms_outdated;
use crate::app::App;

/// A read starts again whenever it overlaps a change.
const MAX_READS: usize = 20;

pub(super) struct Cart {
    pub(super) token: Token,
    pub(super) holds: Vec<CartHold>,
}

impl Cart {
    #[base::boxed]
    pub(super) async fn read(app: &App, token: Token, layouts: Layouts) -> Result<Self> {
        let mut token = token;
        for _ in 0..MAX_READS {
            match read_once(app, &mut token, layouts).await? {
                Attempt::Versioned(holds) => return Ok(Self { token, holds }),
                Attempt::Overlapped => token = token.reload(app).await?,
            }
        }
        Err(in_flight())
    }

    /// Like [`Self::read`], at a time when no change is running.
    pub(super) async fn read_unlocked(
        app: &App,
        mut token: Token,
        started: Instant,
    ) -> Result<Self> {
        loop {
            token = token.unlocked(app, started).await?;
            let cart = Self::read(app, token, Layouts::Current).await?;
            if !cart.token.is_locked() {
                return Ok(cart);
            }
            token = cart.token;
        }
    }

    pub(super) fn version(&self) -> u32 {
        self.token.row.cart_version
    }

    pub(super) fn places(&self) -> impl Iterator<Item = &Place> {
        self.holds.iter().flat_map(|hold| &hold.places)
    }

    pub(super) fn size(&self) -> u32 {
        self.places().count() as u32
    }

    /// Refuses a request that is based on another version.
    pub(super) fn check_version(&self, seen: u32) -> Result<()> {
        if seen == self.version() {
            return Ok(());
        }
        let message = format!("the cart has version {}, not {seen}", self.version());
        Err(Code::new("CART_CHANGED", 409).error(message))
    }

    pub(super) fn check_open(&self) -> Result<()> {
        match self.token.row.checkout_version {
            None => Ok(()),
            Some(_) => Err(Code::new("CART_FROZEN", 409).error("the cart is in checkout")),
        }
    }

    /// Refuses to charge for a place without a price, unless the token has no prices at all.
    pub(super) fn check_priced(&self) -> Result<()> {
        if let Some(place) = self.unsold().find(|place| place.outdated) {
            return Err(terms_outdated(&place.trip_id, &place.label));
        }
        if self.token.written.has_prices()
            && let Some(place) = self.unsold().find(|place| place.price.is_none())
        {
            return Err(no_price(&place.label).detail("zone", place.zone.as_str()));
        }
        Ok(())
    }

    /// The hold of a place that the buyer may change.
    pub(super) fn changeable(&self, field: &str, id: &str) -> Result<(&CartHold, &Place)> {
        let Some((hold, place)) = self.find_place(id) else {
            return Err(Error::invalid(field, format!("the cart has no place {id:.64}")));
        };
        // A payment is for exactly the places that its hold had when it began.
        if !hold.is_held() {
            return Err(Code::CONFLICT.error(format!("{} is being paid for or sold", place.label)));
        }
        Ok((hold, place))
    }

    fn find_place(&self, id: &str) -> Option<(&CartHold, &Place)> {
        for hold in &self.holds {
            if let Some(place) = hold.places.iter().find(|place| place.id == id) {
                return Some((hold, place));
            }
        }
        None
    }

    /// The price of the places that are not confirmed. `None` if one of them has no price.
    pub(super) fn due(&self) -> Option<u64> {
        self.unsold().map(|place| place.price).sum()
    }

    fn unsold(&self) -> impl Iterator<Item = &Place> {
        let unsold = self.holds.iter().filter(|it| it.hold.state() != pb::HoldState::Confirmed);
        unsold.flat_map(|hold| &hold.places)
    }

    /// Paying and confirmed places keep their prices.
    pub(super) fn stored_places(&self) -> Vec<StoredPlace> {
        self.quoted_places(|hold| !hold.is_held())
    }

    /// The places as the token's row stores them. Those of a hold that `is_quoted` keep their
    /// present price, whatever the terms say later.
    pub(super) fn quoted_places(&self, is_quoted: fn(&CartHold) -> bool) -> Vec<StoredPlace> {
        let mut stored = Vec::new();
        for hold in &self.holds {
            for place in &hold.places {
                // An outdated place has no price to keep. It gets one from the next terms.
                let keeps_price = is_quoted(hold) && !place.outdated;
                let quote = if keeps_price { Some(Quote { price: place.price }) } else { None };
                stored.push(StoredPlace { quote, ..place.stored(&hold.id, hold.chosen) });
            }
        }
        stored
    }
}

/// The result of one attempt to read a cart.
enum Attempt {
    /// The version in the token's row stands for these holds.
    Versioned(Vec<CartHold>),
    /// Something changed during the attempt. The next one needs the present row.
    Overlapped,
}

/// Applies the rules of this module once.
async fn read_once(app: &App, token: &mut Token, layouts: Layouts) -> Result<Attempt> {
    let Some(contents) = Contents::read(app, token, layouts).await? else {
        return Ok(Attempt::Overlapped);
    };
    let is_unchanged = contents.digest == token.row.cart_digest;
    if is_unchanged {
        return Ok(Attempt::Versioned(contents.holds));
    }
    // The holds are read one by one, so a running change can show half of its effect. A cart that
    // never existed must not get a version.
    let may_be_changing = token.row.locked_by.is_some();
    if may_be_changing {
        let again = Contents::read(app, token, Layouts::Cached).await?;
        let is_repeatable = again.is_some_and(|again| again.digest == contents.digest);
        if !is_repeatable {
            return Ok(Attempt::Overlapped);
        }
    }
    // This fails if a change has started since the row was read, or another read took the version.
    let is_saved = token.save_version(app, &contents.digest, contents.trip_versions).await?;
    if !is_saved {
        return Ok(Attempt::Overlapped);
    }
    Ok(Attempt::Versioned(contents.holds))
}
