//! What a risk rule and the hook can read: one organisation's part of an order, and its buyer.

use base::error::Result;
use base::store::columns::{from_json, stored_as, to_json};
use base::time::Time;
use identity::accounts::users::User;
use sales::admission::limits::Activity;
use sales::orders::bookings::Booking;
use sales::orders::reads;
use sales::pricing::minutes_until;
use sales::rules::Variable;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::app::App;

#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = RiskFacts)]
pub(super) struct Facts {
    amount: i64,
    currency: String,
    tickets: i64,
    trips: i64,
    minutes_to_departure: i64,
    account_age_minutes: i64,
    /// Personal data, so it is not stored with the check.
    #[serde(skip)]
    email_domain: String,
    has_phone: bool,
    #[serde(default)]
    email_verified: bool,
    #[serde(default)]
    phone_verified: bool,
    orders_last_hour: i64,
    tickets_last_day: i64,
    unpaid_seat_minutes: i64,
    failed_payments_last_day: i64,
    confirmed_bookings: i64,
    refunded_bookings: i64,
}
stored_as!(Facts, String, to_json, from_json);

pub(super) static VARIABLES: [Variable<Facts>; 16] = [
    Variable::int("amount", "The order's price in minor units", |it| it.amount),
    Variable::string("currency", "Such as 'EUR'", |it| &it.currency),
    Variable::int("tickets", "The order's tickets, over all trips", |it| it.tickets),
    Variable::int("trips", "The order's trips", |it| it.trips),
    Variable::int("minutes_to_departure", "Of the first trip", |it| it.minutes_to_departure),
    Variable::int("account_age_minutes", "Since the buyer registered", |it| it.account_age_minutes),
    Variable::string("email_domain", "Such as 'example.com'", |it| &it.email_domain),
    Variable::bool("has_phone", "Whether the buyer gave a phone number", |it| it.has_phone),
    Variable::bool("email_verified", "Whether the address is verified", |it| it.email_verified),
    Variable::bool("phone_verified", "Whether the number is verified", |it| it.phone_verified),
    Variable::int("orders_last_hour", "Including this one", |it| it.orders_last_hour),
    Variable::int("tickets_last_day", "Paid or held, including these", |it| it.tickets_last_day),
    Variable::int("unpaid_seat_minutes", "Held and not paid, in the last 24 hours", |it| {
        it.unpaid_seat_minutes
    }),
    Variable::int("failed_payments_last_day", "Attempts that ended declined", |it| {
        it.failed_payments_last_day
    }),
    Variable::int("confirmed_bookings", "The buyer's earlier bookings", |it| it.confirmed_bookings),
    Variable::int("refunded_bookings", "The buyer's refunded bookings", |it| it.refunded_bookings),
];

impl Facts {
    /// Leaves out the contact details that the buyer has not verified.
    pub(super) fn verified(&self) -> Self {
        let email_domain = if self.email_verified { &self.email_domain } else { "" };
        Self {
            email_domain: email_domain.to_owned(),
            has_phone: self.phone_verified,
            ..self.clone()
        }
    }

    /// The buyer's history covers only this organisation. `bookings` is not empty.
    pub(super) async fn gather(
        app: &App,
        buyer: &User,
        bookings: &[&Booking],
        departure: Option<Time>,
    ) -> Result<Self> {
        let db = &app.store.reader;
        let tenant = &bookings[0].tenant_id;
        let now = Time::now();
        let history = reads::buyer_history(&app.store, tenant, &buyer.id).await?;
        let activity = Activity::read(db, tenant, &buyer.id).await?;
        let address = buyer.email.as_deref().and_then(|email| email.rsplit_once('@'));
        Ok(Self {
            amount: bookings.iter().map(|booking| booking.amount).sum(),
            currency: bookings[0].currency.clone(),
            tickets: bookings.iter().map(|booking| i64::from(booking.quantity)).sum(),
            trips: bookings.len() as i64,
            minutes_to_departure: minutes_until(departure),
            account_age_minutes: (now.0 - history.registered_at.0) / 60_000,
            email_domain: address.map_or("", |(_, domain)| domain).to_owned(),
            has_phone: buyer.phone.is_some(),
            email_verified: buyer.email_verified,
            phone_verified: buyer.phone_verified,
            orders_last_hour: activity.orders_last_hour,
            tickets_last_day: activity.tickets_last_day,
            unpaid_seat_minutes: activity.unpaid_seat_minutes,
            failed_payments_last_day: history.failed_payments_last_day,
            confirmed_bookings: history.confirmed,
            refunded_bookings: history.refunded,
        })
    }
}
