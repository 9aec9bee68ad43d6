//! The order events that sinks get. They name no person, because a sink's copy cannot be erased.

use std::sync::Arc;

use base::config::Config;
use base::config::sinks::Source;
use base::error::{Error, Result};
use base::store::Store;
use futures::future::BoxFuture;
use gateway::sinks::Message;
use gateway::sinks::order_log::{self, OrderLog};
use sales::orders::reads::log::{self, Event};
use serde_json::json;

use crate::app::Tasks;

const KINDS: [&str; 8] = [
    "order.paid",
    "order.confirmed",
    "order.cancelled",
    "order.exchanged",
    "order.refunded",
    "order.other_return",
    "order.repriced",
    "order.compensated",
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
        Box::pin(log::bounds(&self.0))
    }

    fn read(&self, after: i64, last: i64) -> BoxFuture<'_, Result<Vec<Message>>> {
        Box::pin(async move {
            let events = log::read(&self.0, after, last).await?;
            let sent = events.into_iter().filter(|event| KINDS.contains(&event.kind.as_str()));
            Ok(sent.map(message).collect())
        })
    }
}

fn message(event: Event) -> Message {
    // With the time, the id stays unique when a restored database reuses a number.
    let id = format!("order-{}-{}", event.sequence, event.at.0);
    let mut data = json!(event);
    data["id"] = json!(id);
    let Event { sequence, kind, at, trip_id, .. } = event;
    let body = json!({"type": format!("seatgrid.{kind}"), "timestamp": at, "data": data});
    Message { id, feed_offset: sequence, trip_id, kind, body: body.to_string() }
}
