//! The waiting room of a show. Its queue is the gateway's, and admitted users get a pass.

mod auto;
mod routes;

use base::error::Result;
use client_sdk::pb;
use futures::future::BoxFuture;
use gateway::waiting_room::Room;
use gateway::waiting_room::admission::{self, Queue, Sale, Stock};
use gateway::waiting_room::queue::{self, QueueStatus};
use sales::admission::incarnation;
use sales::catalog::shows::Show;
use sales::catalog::waiting_room;

use crate::app::{App, Service};

pub const SERVICE: Service = Service {
    routes: routes::routes,
    tasks: |tasks| {
        tasks.every("admission", admission::INTERVAL_MS, admit);
        tasks.every("measuring the load of shows", 500, auto::run);
    },
    personal: &[queue::TABLE],
    expired: &[
        "DELETE FROM queue_loads WHERE started_at < $1",
        queue::ENTRIES_OF_PAST_SHOWS,
        queue::QUEUES_OF_PAST_SHOWS,
    ],
    ..Service::NONE
};

fn room(show: &Show) -> Room {
    Room {
        id: show.id.clone(),
        tenant_id: show.tenant_id.clone(),
        incarnation: incarnation::of(show),
        admit_per_minute: show.admit_per_minute,
        opens_on_arrival: true,
    }
}

async fn admit(app: App) -> Result<()> {
    admission::run(&app, &Shop(app.clone())).await
}

struct Shop(App);

impl Sale for Shop {
    fn is_of_trips(&self) -> bool {
        false
    }

    fn reservations(&self) -> &'static str {
        sales::count_reservations!(user = "queue_entries.user_id", since = "admitted_at")
    }

    fn stock<'a>(&'a self, queue: &'a Queue) -> BoxFuture<'a, Result<Stock>> {
        Box::pin(stock(&self.0, queue))
    }
}

async fn stock(app: &App, queue: &Queue) -> Result<Stock> {
    let show = app.shows.get(&queue.show_id).await?;
    let is_current = incarnation::is_current(queue.incarnation, &show);
    if !is_current || !show.sells_from(show.terms.leg_count() - 1) {
        return Ok(Stock::CLOSED);
    }
    let free = |trip: &pb::GetTripResponse| show.terms.free_for_sale(trip);
    let departed = |_: &pb::GetTripResponse, stop| show.has_departed(stop);
    let stock = Stock::of_trip(app, (&show.trip_id, queue.incarnation), free, departed).await?;
    // If the room switched itself off now, new buyers would overtake those that wait.
    if stock.status != QueueStatus::Closed
        && show.needs_pass()
        && show.auto_threshold(&app.config).is_some()
    {
        waiting_room::keep_on(app, &show).await?;
    }
    Ok(Stock { admit_per_minute: show.admit_per_minute, ..stock })
}
