//! The user that changes a booking: its buyer, the seller's staff or an admin.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use base::error::{Code, Error, Result};
use base::http::header;
use base::tenant;
use base::time::Time;
use identity::accounts::users::Role;
use identity::audit::{self, Actor};
use identity::auth::{Admin, Principal, SignedIn};
use identity::orgs::{self, Member, Permission, Staff};
use serde_json::Value;

use crate::admission::gate::Access;
use crate::admission::items::{Item, ReserveRequest};
use crate::admission::pass::QueueHeaders;
use crate::app::App;
use crate::catalog::shows::Show;
use crate::orders::bookings::{self, Booking};
use crate::orders::locked::Locked;
use crate::orders::terms::Conditions;
use crate::orders::tickets::{self, Ticket, TicketState};
use crate::orders::{self, Order, kept_seats, sync};
use crate::payments::records::PaymentMethod;

#[derive(Clone, Copy)]
pub(super) enum Agent<'a> {
    Buyer(&'a Principal, &'a QueueHeaders),
    Staff(&'a Member),
    /// For the shows of no organisation.
    Admin(&'a Principal),
}

pub(super) struct Buyer(SignedIn, QueueHeaders);

impl FromRequestParts<App> for Buyer {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        let Ok(queue) = QueueHeaders::from_request_parts(parts, app).await;
        Ok(Self(SignedIn::from_request_parts(parts, app).await?, queue))
    }
}

impl Buyer {
    pub(super) fn agent(&self) -> Agent<'_> {
        Agent::Buyer(&self.0.0, &self.1)
    }
}

/// Staff with the permission `P`, or an admin that names the organisation `default`.
pub(super) enum Seller<P> {
    Staff(Box<Staff<P>>),
    Admin(Arc<Principal>),
}

impl<P> FromRequestParts<App> for Seller<P>
where
    Staff<P>: FromRequestParts<App, Rejection = Error>,
{
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        if header(&parts.headers, orgs::HEADER) == Some(tenant::PLATFORM) {
            return Ok(Self::Admin(Admin::from_request_parts(parts, app).await?.0));
        }
        Ok(Self::Staff(Box::new(Staff::<P>::from_request_parts(parts, app).await?)))
    }
}

impl<P> Seller<P> {
    pub(super) fn agent(&self) -> Agent<'_> {
        match self {
            Self::Staff(staff) => Agent::Staff(staff),
            Self::Admin(admin) => Agent::Admin(admin),
        }
    }
}

impl<'a> Agent<'a> {
    pub(super) fn user(self) -> &'a Principal {
        match self {
            Self::Buyer(user, _) | Self::Admin(user) => user,
            Self::Staff(member) => &member.user,
        }
    }

    pub(super) fn is_buyer(self) -> bool {
        matches!(self, Self::Buyer(..))
    }

    /// False for an admin that acts on another user's booking.
    pub(super) fn has_bought(self, booking: &Booking) -> bool {
        self.is_buyer() && self.user().id == booking.user_id
    }

    /// Other users' and other sellers' bookings look as if they did not exist.
    pub(super) async fn booking(self, app: &App, id: &str) -> Result<Booking> {
        let booking = bookings::get_if(&app.store, id, |_| true).await?;
        let is_own = match self {
            Self::Buyer(user, _) => user.is_admin_or(&booking.user_id),
            Self::Staff(member) => member.org.id == booking.tenant_id,
            Self::Admin(_) => booking.tenant_id == tenant::PLATFORM,
        };
        if is_own { Ok(booking) } else { Err(Error::not_found("booking")) }
    }

    /// The booking and its order, after a comparison with the cluster.
    pub(super) async fn current(self, app: &App, id: &str) -> Result<(Order, Booking)> {
        let stored = self.booking(app, id).await?;
        Box::pin(sync::try_now(app, &stored)).await?;
        let order = orders::get(&app.store, stored.order_id()).await?;
        let booking = order.booking(stored.id)?.clone();
        Ok((order, booking))
    }

    /// The request for places that replace tickets, and how it passes the waiting room.
    pub(super) fn replacement(
        self,
        app: &App,
        show: Arc<Show>,
        request: ReserveRequest,
    ) -> Result<([Item; 1], Access<'a>)> {
        let (mut item, access, method) = match self {
            Self::Buyer(_, queue) => {
                (Item::new(show, request)?, Access::Pass(queue), PaymentMethod::Online)
            }
            _ => (Item::for_staff(app, show, request)?, Access::Staff, PaymentMethod::Cash),
        };
        item.replaces = true;
        item.method = method;
        Ok(([item], access))
    }

    /// Giving up money that the seller is entitled to needs the permission `pricing`.
    pub(super) fn ensure_may_override(self) -> Result<()> {
        match self {
            Self::Staff(member) => member.require(Permission::Pricing),
            _ if self.user().role == Role::Admin => Ok(()),
            _ => Err(Code::FORBIDDEN.error("only the seller can override the refund policy")),
        }
    }

    pub(super) fn conditions(
        self,
        app: &App,
        order: &Order,
        booking: &Booking,
        overrides: bool,
    ) -> Result<Conditions> {
        if overrides {
            self.ensure_may_override()?;
        }
        Ok(Conditions::new(&app.config, order, booking, overrides))
    }

    /// Whether the agent changes these tickets while their passengers may be travelling. Only staff
    /// can, and only for other places on the same trip.
    pub(super) fn serves_on_board(self, booking: &Booking, tickets: &[Ticket]) -> bool {
        let now = Time::now();
        let is_checked_in = tickets.iter().any(|ticket| ticket.state == TicketState::Used);
        let has_begun = is_checked_in || booking.ride.has_started(now);
        !self.is_buyer() && has_begun && !booking.ride.is_over(now)
    }

    /// Staff are exempt from the rules of the sale, as when they sell.
    pub(super) async fn check_kept_seats(
        self,
        app: &App,
        booking: &Booking,
        given: &[Ticket],
    ) -> Result<()> {
        if !self.is_buyer() || self.user().role == Role::Admin {
            return Ok(());
        }
        kept_seats::check(app, booking, &tickets::seats(given)).await
    }

    /// `None` for what buyers do with their own bookings, which is not audited.
    pub(super) fn actor(self, booking: &'a Booking) -> Option<Actor<'a>> {
        let user = self.user();
        let is_private = self.is_buyer() && user.role != Role::Admin;
        (!is_private).then(|| Actor::user(&booking.tenant_id, &user.id))
    }

    /// Commits a change of the booking's order together with its audit entry.
    pub(super) async fn commit(
        self,
        mut locked: Locked<'_>,
        booking: &'a Booking,
        action: &str,
        details: Value,
    ) -> Result<()> {
        if let Some(actor) = self.actor(booking) {
            let subject = booking.order_id().to_string();
            audit::record(&mut locked.tx, actor, action, &subject, details).await?;
        }
        locked.commit().await
    }
}
