//! Guards, watches, tails and consumers, which outlive a request.

use std::sync::Arc;
use std::time::Duration;

use seatgrid_client_sdk::ids::ShardId;
use seatgrid_client_sdk::{Event, FeedBatch, FeedStart, GroupOptions, pb};
use serde_json::{Value, json};

use crate::exchanges::exchange_json;
use crate::protocol::{Request, Result, held_json, names_json};
use crate::rides::ride_json;
use crate::{Driver, calls};

impl Driver {
    pub(crate) async fn guard(&self, action: &str, request: &Request) -> Result<Value> {
        let name = &request.name;
        match action {
            "open" => {
                let mut guard = self.client(request)?.hold_guarded(calls::hold(request)?).await?;
                if let Some(ms) = request.auto_extend_ms {
                    guard = guard.auto_extend(Duration::from_millis(ms));
                }
                let held = held_json(guard.held());
                self.guards.put(name, guard);
                Ok(held)
            }
            "begin_payment" => {
                let mut guard = self.guards.take(name)?;
                let begun = guard.begin_payment().await;
                self.guards.put(name, guard);
                Ok(json!({ "pinned_until_ms": begun?.pinned_until.as_unix_ms() }))
            }
            "extend" => {
                let mut guard = self.guards.take(name)?;
                let extended = guard.extend(request.ttl().unwrap_or_default()).await;
                self.guards.put(name, guard);
                Ok(json!({ "expires_at_ms": extended?.expires_at.as_unix_ms() }))
            }
            "confirm" => {
                Ok(json!({ "fence": self.guards.take(name)?.confirm().await?.fence.get() }))
            }
            "drop" => self.guards.take(name).map(|_| json!({})),
            _ => Err(request.unsupported()),
        }
    }

    pub(crate) async fn watch(&self, action: &str, request: &Request) -> Result<Value> {
        let name = &request.name;
        match action {
            "open" => {
                let client = self.client(request)?;
                let trip = request.trip()?;
                let mut watch =
                    client.resume_watch(&trip, request.incarnation, request.from_version);
                if let Some(ms) = request.max_outage_ms {
                    watch = watch.max_outage(Duration::from_millis(ms));
                }
                self.watches.put(name, Arc::new(watch.into()));
                Ok(json!({}))
            }
            "next" => {
                let mut watch = self.watches.get(name)?.lock_owned().await;
                let (kind, version, names_id, ride) = match watch.next().await? {
                    Event::Snapshot(trip) => ("SNAPSHOT", trip.version, Some(trip.names_id), None),
                    Event::Change(change) => (kind(&change), change.version, None, change.ride),
                };
                Ok(json!({
                    "kind": kind, "version": version, "incarnation": watch.incarnation(),
                    "names_id": names_id.map(names_json), "ride": ride_json(ride.as_deref()),
                }))
            }
            "close" => self.watches.take(name).map(|_| json!({})),
            _ => Err(request.unsupported()),
        }
    }

    pub(crate) async fn tail(&self, action: &str, request: &Request) -> Result<Value> {
        let name = &request.name;
        match action {
            "open" => {
                let client = self.client(request)?;
                let tail = match &request.offsets {
                    Some(offsets) => client
                        .resume_feed(offsets.iter().map(|&(shard, at)| (ShardId::new(shard), at))),
                    None => client.tail_feed(start(request)).await?,
                };
                self.tails.put(name, Arc::new(tail.into()));
                Ok(json!({}))
            }
            "next" => {
                let mut tail = self.tails.get(name)?.lock_owned().await;
                let mut batch = batch_json(&tail.next().await?);
                let offsets = tail.offsets().iter().map(|(shard, at)| json!([shard.get(), at]));
                batch["offsets"] = offsets.collect();
                Ok(batch)
            }
            "close" => self.tails.take(name).map(|_| json!({})),
            _ => Err(request.unsupported()),
        }
    }

    pub(crate) async fn consumer(&self, action: &str, request: &Request) -> Result<Value> {
        let name = &request.name;
        let key = |shard: u32| format!("{name}/{shard}");
        match action {
            "open" => {
                let mut options = GroupOptions::new(&request.group)
                    .start(start(request))
                    .lease(Duration::from_millis(request.lease_ms));
                if let Some(max_changes) = request.max_changes {
                    options = options.max_changes(max_changes);
                }
                let consumer = self.client(request)?.consumer(options).await?;
                self.consumers.put(name, Arc::new(consumer.into()));
            }
            "next" => {
                let delivery = self.consumers.get(name)?.lock_owned().await.next().await?;
                let batch = batch_json(&delivery);
                self.deliveries.put(&key(delivery.shard.get()), delivery);
                return Ok(batch);
            }
            "commit" => self.deliveries.take(&key(request.shard))?.commit().await?,
            "abandon" => drop(self.deliveries.take(&key(request.shard))?),
            "close" => {
                if let Some(consumer) = Arc::into_inner(self.consumers.take(name)?) {
                    consumer.into_inner().close().await;
                }
            }
            _ => return Err(request.unsupported()),
        }
        Ok(json!({}))
    }
}

pub(crate) fn start(request: &Request) -> FeedStart {
    if request.start == "end" { FeedStart::End } else { FeedStart::Oldest }
}

fn kind(change: &pb::Change) -> &'static str {
    change.kind().as_str_name().trim_start_matches("CHANGE_KIND_")
}

fn batch_json(batch: &FeedBatch) -> Value {
    let changes = batch.changes.iter().map(|it| {
        json!({
            "offset": it.offset,
            "trip": it.trip_id,
            "kind": it.change.as_ref().map(kind),
            "version": it.change.as_ref().map(|change| change.version),
            "seats": it.seat_names,
            "ride": ride_json(it.change.as_ref().and_then(|change| change.ride.as_deref())),
            "exchange": exchange_json(it.exchange.as_deref()),
        })
    });
    json!({ "shard": batch.shard.get(), "changes": Vec::from_iter(changes) })
}
