//! Everything that a booking's tickets and messages need, from one statement.

use std::sync::LazyLock;

use base::error::{Error, Result};
use base::store::lists::{List, Query};
use client_sdk::ids::HoldId;
use identity::accounts::users::{self, User};
use identity::orgs::Org;
use identity::orgs::seller::{self, Seller};

use super::keys::{self, Key};
use crate::app::App;
use crate::catalog::shows::Show;
use crate::orders::bookings::Booking;
use crate::orders::holders::{self, Holders};
use crate::orders::{Order, contacts, rows};
use crate::receipts;

static SELECT: LazyLock<Query> = LazyLock::new(|| {
    let more = [
        List::of::<Show>("shows WHERE id = show_key"),
        List::of::<users::Record>("users WHERE id = user_key"),
        contacts::list(),
        holders::list(),
        keys::list(),
    ];
    Query::new(rows::BOOKING_KEYS, rows::lists().into_iter().chain(seller::lists()).chain(more))
});

pub struct BookingDetails {
    pub order: Order,
    pub booking: Booking,
    /// `None` if the platform sells.
    pub org: Option<Org>,
    seller: Seller,
    pub show: Show,
    pub buyer: User,
    /// The address that staff have corrected.
    pub contact: Option<String>,
    pub(super) holders: Holders,
    pub(super) key: Key,
}

impl BookingDetails {
    #[base::boxed]
    pub async fn load(app: &App, id: HoldId) -> Result<Self> {
        let store = &app.store;
        let missing = || Error::not_found("booking");
        let found = SELECT.statement(store.is_sqlite).bind(&id).optional(&store.reader).await?;
        let lists = &mut found.ok_or_else(missing)?;
        let order = rows::take(lists)?;
        let (seller, org) = seller::take(lists)?.unzip();
        Ok(Self {
            booking: order.booking(id)?.clone(),
            order,
            org,
            seller: seller.unwrap_or_else(|| receipts::platform(app)),
            show: lists.take()?.pop().ok_or_else(missing)?,
            buyer: lists.take::<users::Record>()?.pop().ok_or_else(missing)?.decrypt(store)?,
            contact: contacts::take(store, lists)?,
            holders: holders::take(store, lists)?,
            key: keys::take_newest(store, lists)?,
        })
    }

    pub async fn seller_lines(&self, app: &App) -> Result<Vec<String>> {
        receipts::seller_lines(app, &self.order, &self.booking, &self.seller).await
    }
}
