//! A payment adapter whose records outlast a restore, unlike the sandbox's. It sends no events.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::sync::Arc;

use anyhow::{Context as _, Result};
use axum::extract::{Path, State};
use axum::routing::{get, post};
use axum::{Json, Router};
use parking_lot::Mutex;
use serde_json::{Value, json};

/// The payments by id, in the form in which the edge reads them.
#[derive(Clone, Default)]
pub(super) struct Provider(Arc<Mutex<BTreeMap<String, Value>>>);

impl Provider {
    pub(super) fn serve(socket: TcpListener) -> Result<Self> {
        let provider = Self::default();
        let routes = Router::new()
            .route("/payments", get(list).post(create))
            .route("/payments/{id}", get(read))
            .route("/payments/{id}/cancel", post(cancel))
            .route("/payments/{id}/refunds", post(refund))
            .with_state(provider.clone());
        socket.set_nonblocking(true)?;
        tokio::spawn(axum::serve(tokio::net::TcpListener::from_std(socket)?, routes).into_future());
        Ok(provider)
    }

    pub(super) fn set(&self, id: &str, field: &str, value: Value) -> Result<()> {
        self.0.lock().get_mut(id).context("no such payment")?[field] = value;
        Ok(())
    }

    /// The total of the order's refunds.
    pub(super) fn refunded(&self, order: &str) -> i64 {
        let all = self.0.lock();
        let own = all.values().filter(|payment| payment["order_id"] == order);
        let refunds = own.filter_map(|payment| payment["refunds"].as_array()).flatten();
        refunds.filter_map(|refund| refund["amount"].as_i64()).sum()
    }
}

/// Leaves out the payments that a test has marked as `is_old`.
async fn list(State(provider): State<Provider>) -> Json<Value> {
    let all = provider.0.lock();
    let recent = Vec::from_iter(all.values().filter(|payment| payment["is_old"] != true));
    Json(json!({"payments": recent}))
}

async fn create(State(provider): State<Provider>, Json(mut new): Json<Value>) -> Json<Value> {
    let id = new["idempotency_key"].as_str().unwrap_or_default().to_owned();
    new["id"] = json!(id);
    new["state"] = json!("open");
    new["refunds"] = json!([]);
    new["disputes"] = json!([]);
    new["redirect_url"] = json!("https://pay.example/");
    Json(provider.0.lock().entry(id).or_insert(new).clone())
}

async fn read(State(provider): State<Provider>, Path(id): Path<String>) -> Json<Value> {
    Json(provider.0.lock()[&id].clone())
}

async fn cancel(State(provider): State<Provider>, Path(id): Path<String>) -> Json<Value> {
    let mut all = provider.0.lock();
    if let Some(payment) = all.get_mut(&id).filter(|payment| payment["state"] == "open") {
        payment["state"] = json!("cancelled");
    }
    Json(all[&id].clone())
}

async fn refund(
    State(provider): State<Provider>,
    Path(id): Path<String>,
    Json(mut new): Json<Value>,
) -> Json<Value> {
    let mut all = provider.0.lock();
    let refunds = all.get_mut(&id).and_then(|payment| payment["refunds"].as_array_mut());
    let refunds = refunds.expect("the edge refunds only payments that exist");
    if let Some(first) = refunds.iter().find(|it| it["idempotency_key"] == new["idempotency_key"]) {
        return Json(first.clone());
    }
    new["id"] = json!(refunds.len().to_string());
    new["created_at"] = json!("2020-03-01T06:00:00Z");
    new["state"] = json!("succeeded");
    new["outside"] = json!(false);
    refunds.push(new.clone());
    Json(new)
}
