//! The part of Stripe's API that the edge uses.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::account::{Account, DISPUTE, INTENT, REFUND, amount};

pub(super) type Params = BTreeMap<String, String>;
/// A status and a body.
pub(super) type Response = (u16, Value);

pub(super) fn refusal(status: u16, code: &str) -> Response {
    let message = code.replace('_', " ");
    (status, json!({"error": {"type": "invalid_request_error", "code": code, "message": message}}))
}

/// Executes a request for a path below `/v1/`.
pub(super) fn execute(
    account: &mut Account,
    method: &str,
    path: &str,
    params: &Params,
) -> Response {
    let result = match (method, Vec::from_iter(path.split('/')).as_slice()) {
        ("POST", ["payment_intents"]) => create_intent(account, params),
        ("POST", ["payment_intents", id, "cancel"]) => cancel(account, id),
        ("POST", ["refunds"]) => refund(account, params),
        ("GET", ["payment_intents", id]) => retrieve(account, id, params),
        ("GET", ["payment_intents" | "refunds" | "disputes"]) => Ok(list(account, path, params)),
        _ => Err(refusal(404, "url_invalid")),
    };
    result.map_or_else(|refused| refused, |object| (200, object))
}

fn required<T: std::str::FromStr>(params: &Params, name: &str) -> Result<T, Response> {
    params.get(name).and_then(|it| it.parse().ok()).ok_or_else(|| refusal(400, "parameter_missing"))
}

fn metadata(params: &Params) -> Value {
    let entries = params.iter().filter_map(|(name, value)| {
        Some((name.strip_prefix("metadata[")?.strip_suffix(']')?, value.as_str()))
    });
    entries.collect()
}

fn intent(account: &Account, id: &str) -> Result<Value, Response> {
    account.find(INTENT, id).ok_or_else(|| refusal(404, "resource_missing"))
}

fn retrieve(account: &Account, id: &str, params: &Params) -> Result<Value, Response> {
    let mut intent = intent(account, id)?;
    let is_expanded = params.get("expand[0]").is_some_and(|it| it == "latest_charge.refunds");
    if is_expanded && intent["latest_charge"].is_string() {
        intent["latest_charge"] = json!({
            "id": intent["latest_charge"], "object": "charge", "payment_intent": id,
            "disputed": account.all(DISPUTE).any(|it| it[INTENT] == id),
            "amount_refunded": account.total(&intent, REFUND, "succeeded"),
            "refunds": list(account, "refunds", &[(INTENT.into(), id.into())].into()),
        });
    }
    Ok(intent)
}

fn create_intent(account: &mut Account, params: &Params) -> Result<Value, Response> {
    let currency: String = required(params, "currency")?;
    Ok(account.create_intent(required(params, "amount")?, &currency, metadata(params)))
}

fn cancel(account: &mut Account, id: &str) -> Result<Value, Response> {
    if intent(account, id)?["status"] != "requires_payment_method" {
        return Err(refusal(400, "payment_intent_unexpected_state"));
    }
    account.update(id, "payment_intent.canceled", json!({"status": "canceled"}));
    intent(account, id)
}

fn refund(account: &mut Account, params: &Params) -> Result<Value, Response> {
    let intent = intent(account, &required::<String>(params, INTENT)?)?;
    if intent["status"] != "succeeded" {
        return Err(refusal(400, "payment_intent_unexpected_state"));
    }
    if account.all(DISPUTE).any(|it| it[INTENT] == intent["id"] && it["status"] != "won") {
        return Err(refusal(400, "charge_disputed"));
    }
    let left = amount(&intent) - account.total(&intent, REFUND, "succeeded");
    match required(params, "amount").unwrap_or(left) {
        _ if left == 0 => Err(refusal(400, "charge_already_refunded")),
        ..=0 => Err(refusal(400, "parameter_invalid_integer")),
        amount if amount > left => Err(refusal(400, "amount_too_large")),
        amount => Ok(account.create_refund(&intent, amount, metadata(params))),
    }
}

fn list(account: &Account, path: &str, params: &Params) -> Value {
    let intent = params.get(INTENT);
    let after = params.get("starting_after");
    // Ids ascend.
    let mut objects = account.all(path.trim_end_matches('s')).filter(|object| {
        intent.is_none_or(|id| object[INTENT] == **id)
            && after.is_none_or(|id| object["id"].as_str() < Some(id))
    });
    let data = Vec::from_iter(objects.by_ref().take(required(params, "limit").unwrap_or(10)));
    let has_more = objects.next().is_some();
    json!({"object": "list", "url": format!("/v1/{path}"), "data": data, "has_more": has_more})
}
