//! Lets the conformance suite control the Rust SDK. `conformance/README.md` has the protocol.

mod bundles;
mod calls;
mod exchanges;
mod layouts;
mod manage;
mod protocol;
mod rides;
mod streams;

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use seatgrid_client_sdk::{Client, Consumer, Delivery, FeedTail, HoldGuard, Watch};
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use crate::protocol::{OperationError, Request, Result};

/// Objects that the runner has named.
struct Table<T>(Mutex<HashMap<String, T>>);

impl<T> Default for Table<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> Table<T> {
    fn put(&self, name: &str, value: T) {
        self.0.lock().insert(name.to_owned(), value);
    }

    fn take(&self, name: &str) -> Result<T> {
        self.0
            .lock()
            .remove(name)
            .ok_or_else(|| OperationError::Driver(format!("no object {name}")))
    }
}

impl<T: Clone> Table<T> {
    fn get(&self, name: &str) -> Result<T> {
        self.0
            .lock()
            .get(name)
            .cloned()
            .ok_or_else(|| OperationError::Driver(format!("no object {name}")))
    }
}

type Shared<T> = Arc<tokio::sync::Mutex<T>>;

#[derive(Default)]
struct Driver {
    clients: Table<Client>,
    /// Read-locked by each call of a client. In Rust, the caller awaits its own calls.
    calls: Table<Arc<tokio::sync::RwLock<()>>>,
    guards: Table<HoldGuard>,
    watches: Table<Shared<Watch>>,
    tails: Table<Shared<FeedTail>>,
    consumers: Table<Shared<Consumer>>,
    deliveries: Table<Delivery>,
}

impl Driver {
    async fn run(&self, request: &Request) -> Result<Value> {
        let is_call = request.op != "close" && !request.op.ends_with("_next");
        let _running =
            self.calls.get(&request.client).ok().filter(|_| is_call).map(|it| it.try_read_owned());
        match request.op.split_once('_').unwrap_or((&request.op, "")) {
            ("connect", _) => {
                self.calls.put(&request.client, Arc::default());
                let client = calls::connect(request).await?;
                self.clients.put(&request.client, client.clone());
                Ok(json!({ "shard_count": client.shard_count() }))
            }
            ("close", "") => {
                let client = self.client(request)?;
                let calls = self.calls.get(&request.client)?;
                if !request.keep {
                    self.forget(&request.client);
                }
                drop(calls.write().await);
                client.close().await;
                Ok(json!({}))
            }
            ("discard", _) => {
                self.forget(&request.client);
                Ok(json!({}))
            }
            ("delete", "group") => {
                self.client(request)?.delete_group(&request.group).await?;
                Ok(json!({}))
            }
            ("read", "layout") => layouts::read(request),
            ("guard", action) => self.guard(action, request).await,
            ("watch", action) => self.watch(action, request).await,
            ("tail", action) => self.tail(action, request).await,
            ("consumer", action) => self.consumer(action, request).await,
            (_, "bundle" | "bundle_payment") => {
                bundles::bundle(&self.client(request)?, request).await
            }
            (_, "season" | "seasons") => bundles::season(&self.client(request)?, request).await,
            ("exchange", "") | ("hold", "exchange") => {
                exchanges::exchange(&self.client(request)?, request).await
            }
            ("rebook", "") => exchanges::rebook(&self.client(request)?, request).await,
            ("list", "departures") => exchanges::departures(&self.client(request)?, request).await,
            ("get" | "list" | "map" | "shard", _) => {
                calls::query(&self.client(request)?, request).await
            }
            ("hold" | "open", _) => calls::create(&self.client(request)?, request).await,
            _ => calls::change(&self.client(request)?, request).await,
        }
    }

    fn forget(&self, client: &str) {
        drop(self.clients.take(client));
        drop(self.calls.take(client));
    }

    fn client(&self, request: &Request) -> Result<Client> {
        self.clients.get(&request.client)
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> std::result::Result<(), Box<dyn std::error::Error>> {
    let (sender, mut lines) = mpsc::channel(64);
    std::thread::spawn(move || {
        std::io::stdin().lines().try_for_each(|line| sender.blocking_send(line))
    });
    let driver = Arc::new(Driver::default());
    let mut waiting = HashMap::<String, JoinHandle<()>>::new();
    while let Some(line) = lines.recv().await {
        let request: Request = serde_json::from_str(&line?)?;
        let name = request.name.clone();
        let waits = request.op.ends_with("_next");
        if request.op.ends_with("_close")
            && let Some(next) = waiting.remove(&name)
        {
            next.abort();
            // Closing needs the only reference to the object.
            drop(next.await);
        }
        let driver = driver.clone();
        let task = tokio::spawn(async move {
            let response = match driver.run(&request).await {
                Ok(result) => json!({ "id": request.id, "ok": result }),
                Err(failure) => json!({ "id": request.id, "error": failure.to_json() }),
            };
            println!("{response}");
        });
        if waits {
            waiting.insert(name, task);
        }
    }
    Ok(())
}
