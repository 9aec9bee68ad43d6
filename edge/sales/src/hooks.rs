//! The points at which the services above take part in a sale.

use std::collections::HashMap;
use std::sync::Arc;

use base::error::Result;
use base::store::{Transaction, Writes};
use client_sdk::ids::HoldId;
use client_sdk::pb;
use futures::future::BoxFuture;

use crate::admission::limits::BuyerLimits;
use crate::catalog::facilities::Need;
use crate::catalog::shows::Show;
use crate::ids::OrderId;
pub use crate::orders::Screening;
use crate::orders::{Order, Purchase};

pub type Hook<'a, T> = BoxFuture<'a, Result<T>>;

pub trait Hooks: Send + Sync {
    /// The limits that an organisation sets for each buyer. This is on the path of a reservation.
    fn buyer_limits(self: Arc<Self>, tenant: &str) -> Hook<'_, BuyerLimits>;

    /// Checks a paid purchase before its seats are confirmed.
    fn screen(self: Arc<Self>, order: &Order, purchase: Purchase) -> Hook<'_, Screening>;

    /// These writes end a paid [purchase](Order::id_of) before it was confirmed.
    fn withdrawn(&self, writes: &mut Writes, purchase: OrderId);

    /// The show's row describes another trip with the same id from this transaction on.
    fn show_replaced<'a>(&'a self, tx: &'a mut Transaction, show: &'a Show) -> Hook<'a, ()>;

    /// Fails if a trip, a schedule or a claim has the vehicle or the hall at that time.
    fn ensure_free<'a>(&'a self, tx: &'a mut Transaction, need: &'a Need<'a>) -> Hook<'a, ()>;

    /// A restored trip has its bookings again, and its show is about to go on sale. `former`
    /// differs from the show's incarnation if the trip had to be opened again. This can repeat.
    fn trip_restored(self: Arc<Self>, show: &Show, former: Option<u64>) -> Hook<'_, ()>;

    /// A restored database lacks the sale of this hold, and its payment has gone back. This can
    /// repeat.
    fn lost_order_refunded(self: Arc<Self>, hold: HoldId) -> Hook<'static, ()>;

    /// Names the bookings of a cancelled show that get no refund, if there are any.
    fn refund_warning(self: Arc<Self>, show: &Show) -> Hook<'_, Option<String>>;

    /// The references of a show's orders, by the id of each booking in the cluster.
    fn order_references(self: Arc<Self>, show: &Show) -> Hook<'_, HashMap<String, String>>;

    /// Whether a cancellation now must say if the trip has run, because paid rides may be over.
    fn must_ask_if_run(self: Arc<Self>, show: &Show) -> Hook<'_, bool>;

    /// Staff have said that the trip has run, and are about to cancel it.
    fn record_as_run(self: Arc<Self>, show: &Show) -> Hook<'_, ()>;

    /// Sees every change of the cluster at least once, after the catalog has.
    fn changed(self: Arc<Self>, changes: &[pb::FeedChange]) -> Hook<'_, ()>;
}
