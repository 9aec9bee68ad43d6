//! The order events that sinks get. They name no person, because a sink's copy cannot be erased.

use std::sync::Arc;

use base::config::Config;
use base::config::sinks::Source;
use base::error::{Error, Result};
use base::store::{Store, row, sql};
use base::time::Time;
use futures::future::BoxFuture;
use gateway::sinks::Message;
use gateway::sinks::order_log::{self, OrderLog};
use serde::Serialize;
use serde_json::json;

use crate::app::Tasks;

const KINDS: [&str; 7] = [
    "order.paid",
    "order.confirmed",
    "order.cancelled",
    "order.exchanged",
    "order.refunded",
    "order.other_return",
    "order.repriced",
];

pub(crate) fn check_kinds(config: &Config) -> Result<()> {
    for (name, sink) in config.sinks.iter().filter(|(_, sink)| sink.source == Source::Orders) {
        if let Some(kind) = sink.kinds.iter().find(|kind| !KINDS.contains(&kind.as_str())) {
            let reason = format!("{kind:?} is not one of {}", KINDS.join(", "));
            return Err(Error::invalid(&format!("edge.sinks.{name}.kinds"), reason));
        }
    }
    Ok(())
}

pub(super) fn tasks(tasks: &mut Tasks<'_>) {
    let app = gateway::app::App::clone(&tasks.app);
    for sink in app.sinks.iter().filter(|sink| sink.sends_orders()) {
        tasks.spawn(order_log::run(app.clone(), sink.clone(), Arc::new(Log(app.store.clone()))));
    }
}

struct Log(Store);

impl OrderLog for Log {
    fn bounds(&self) -> BoxFuture<'_, Result<(i64, i64)>> {
        let select = "SELECT COALESCE((SELECT MIN(seq) FROM order_events) - 1, last_number),
            last_number FROM counters WHERE name = 'order_event_numbers'";
        Box::pin(sql!(select).one(&self.0.reader))
    }

    fn read(&self, after: i64, last: i64) -> BoxFuture<'_, Result<Vec<Message>>> {
        // Only the cancellation of tickets reverses a sale.
        let select = "SELECT e.seq AS sequence, 'order.' || e.kind AS kind, e.at,
                e.tenant_id AS organisation_id, e.order_id, o.reference, e.booking_id,
                o.user_id AS buyer_id, e.show_id, s.trip_id, e.from_stop, e.to_stop, e.zone,
                e.quantity, e.amount, e.currency
            FROM order_events e CROSS JOIN orders o CROSS JOIN shows s
            WHERE e.seq > $1 AND e.seq <= $2 AND o.id = e.order_id AND s.id = e.show_id
                AND (e.kind <> 'cancelled' OR e.previous = 'confirmed')
            ORDER BY e.seq";
        Box::pin(async move {
            let events: Vec<Event> = sql!(select, after, last).all(&self.0.reader).await?;
            let sent = events.into_iter().filter(|event| KINDS.contains(&event.kind.as_str()));
            Ok(sent.map(Event::into_message).collect())
        })
    }
}

#[derive(Serialize)]
struct Event {
    sequence: i64,
    kind: String,
    at: Time,
    organisation_id: String,
    order_id: String,
    reference: String,
    booking_id: String,
    buyer_id: String,
    show_id: String,
    trip_id: String,
    from_stop: u16,
    to_stop: u16,
    zone: Option<String>,
    quantity: i64,
    amount: i64,
    currency: String,
}
row!(Event: sequence, kind, at, organisation_id, order_id, reference, booking_id, buyer_id, show_id,
    trip_id, from_stop, to_stop, zone, quantity, amount, currency);

impl Event {
    fn into_message(self) -> Message {
        // With the time, the id stays unique when a restored database reuses a number.
        let id = format!("order-{}-{}", self.sequence, self.at.0);
        let mut data = json!(self);
        data["id"] = json!(id);
        let Self { sequence, kind, at, trip_id, .. } = self;
        let body = json!({"type": format!("seatgrid.{kind}"), "timestamp": at, "data": data});
        Message { id, feed_offset: sequence, trip_id, kind, body: body.to_string() }
    }
}
