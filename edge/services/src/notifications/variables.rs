//! The variables that a template gets. They are read when the message is sent.

use base::config::ProviderName;
use base::error::Result;
use base::money;
use identity::accounts::users::User;
use identity::auth::{reset, verification};
use identity::message::Message;
use sales::orders::bookings::BookingStatus;
use sales::payments::records::PaymentMethod;
use sales::tickets::{BookingDetails, Link};
use serde_json::{Value, json};

use super::ONLY_IF_CONFIRMED;
use super::templates::local_time;
use crate::app::App;

/// Returns `None` if the message is obsolete.
pub(super) async fn of(
    app: &App,
    message: &Message,
    user: Option<&User>,
    booking: Option<&BookingDetails>,
    to: &str,
) -> Result<Option<Value>> {
    let config = &app.config;
    let mut variables = json!({
        "shop": config.shop_name,
        "sandbox": config.payments.provider == Some(ProviderName::Sandbox),
        "user": user,
        "booking": null,
        "ticket_link": null,
        "link": format!("{}/#/{}", config.public_url(), page(app, message, booking, to).await?),
    });
    if let Some(details @ BookingDetails { order, booking, show, .. }) = booking {
        let is_confirmed = booking.status == BookingStatus::Confirmed;
        if !is_confirmed && ONLY_IF_CONFIRMED.contains(&message.template.as_str()) {
            return Ok(None);
        }
        let view = order.view(booking, show);
        let zone = booking.ride.origin.zone();
        if is_confirmed {
            let link = Link::for_message(app, order, booking);
            let expires = local_time(link.expires_at.timestamp(), zone.clone());
            variables["ticket_link"] = json!(link.url(app));
            variables["ticket_link_expires"] = json!(expires);
        }
        if view.payment_method.is_some_and(|method| method != PaymentMethod::Online) {
            variables["sandbox"] = json!(false);
        }
        variables["total"] = json!(money::format(view.amount, &view.currency)?);
        variables["departs"] = json!(view.departs_at.map(|at| local_time(at.timestamp(), zone)));
        // For messages that an earlier release has queued without these values.
        variables["refund"] = json!(view.amount);
        variables["cash"] = json!(0);
        variables["terminal"] = json!(0);
        variables["refunded_earlier"] = json!(0);
        variables["undecided"] = json!(false);
        variables["surcharge"] = json!(0);
        variables["goodwill"] = json!(false);
        variables["ticket_number"] = Value::Null;
        variables["currency"] = json!(view.currency);
        variables["seats"] = json!(booking.ride.seat_labels.texts(&booking.seats));
        variables["other_zones"] = json!(booking.ride.other_zones());
        variables["trip_cancelled"] = json!(booking.ride.is_on_cancelled_trip());
        variables["booking"] = json!(view);
        variables["seller_lines"] = json!(details.seller_lines(app).await?);
    }
    for (name, value) in &message.values {
        variables[name] = value.clone();
    }
    Ok(Some(variables))
}

async fn page(
    app: &App,
    message: &Message,
    booking: Option<&BookingDetails>,
    to: &str,
) -> Result<String> {
    Ok(match (&message.page, booking, &message.user) {
        (Some(page), ..) => page.clone(),
        (None, Some(details), _) => {
            sales::guests::booking_page(app, &details.order, &details.booking.id.to_string(), to)
        }
        // Issued now, so that the token is never stored and its lifetime starts with the e-mail.
        (None, None, Some(user)) if message.template == reset::TEMPLATE => {
            format!("reset?token={}", reset::issue(&app.store, user, to).await?)
        }
        (None, None, Some(user)) if message.template == verification::TEMPLATE => {
            format!("verify?token={}", verification::issue(&app.store, user, to).await?)
        }
        _ => String::new(),
    })
}
