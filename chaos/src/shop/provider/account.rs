//! A Stripe account: its objects, which are the ledger, and the events that they cause.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use shop_invariants::Ledger;

pub(super) const INTENT: &str = "payment_intent";
pub(super) const REFUND: &str = "refund";
pub(super) const DISPUTE: &str = "dispute";

#[derive(Default)]
pub(in crate::shop) struct Account {
    /// Oldest first.
    pub(super) objects: Vec<Value>,
    /// Not yet acknowledged by an edge.
    pub(super) events: VecDeque<Value>,
    last_id: u64,
}

pub(super) fn amount(object: &Value) -> i64 {
    object["amount"].as_i64().unwrap_or(0)
}

fn merge(object: &mut Value, fields: Value) {
    if let (Value::Object(object), Value::Object(fields)) = (object, fields) {
        object.extend(fields);
    }
}

impl Account {
    fn new_object(&mut self, kind: &str, prefix: &str, mut fields: Value) -> Value {
        self.last_id += 1;
        let id = format!("{prefix}_{:08}", self.last_id);
        let now_s = jiff::Timestamp::now().as_second();
        merge(&mut fields, json!({"id": id, "object": kind, "created": now_s}));
        fields
    }

    fn announce(&mut self, kind: &str, object: &Value) {
        let fields = json!({
            "type": kind, "api_version": "2024-06-20", "livemode": false, "pending_webhooks": 1,
            "data": {"object": object},
        });
        let event = self.new_object("event", "evt", fields);
        self.events.push_back(event);
    }

    pub(super) fn update(&mut self, id: &str, event: &str, fields: Value) -> Option<Value> {
        let object = self.objects.iter_mut().find(|object| object["id"] == id)?;
        merge(object, fields);
        let object = object.clone();
        self.announce(event, &object);
        Some(object)
    }

    /// Newest first.
    pub(super) fn all(&self, kind: &str) -> impl Iterator<Item = &Value> {
        self.objects.iter().rev().filter(move |object| object["object"] == kind)
    }

    pub(super) fn find(&self, kind: &str, id: &str) -> Option<Value> {
        self.all(kind).find(|object| object["id"] == id).cloned()
    }

    /// The amount of an intent's refunds or disputes with a status.
    pub(super) fn total(&self, intent: &Value, kind: &str, status: &str) -> i64 {
        let counts = |it: &&Value| it[INTENT] == intent["id"] && it["status"] == status;
        self.all(kind).filter(counts).map(amount).sum()
    }

    pub(super) fn create_intent(&mut self, amount: i64, currency: &str, metadata: Value) -> Value {
        let fields = json!({
            "amount": amount, "amount_capturable": 0, "amount_received": 0, "currency": currency,
            "capture_method": "automatic", "confirmation_method": "automatic", "livemode": false,
            "metadata": metadata, "payment_method_types": ["card"],
            "status": "requires_payment_method", "last_payment_error": null,
        });
        let mut intent = self.new_object(INTENT, "pi", fields);
        intent["client_secret"] = json!(format!("pi_{:08}_secret_chaos", self.last_id));
        self.objects.push(intent.clone());
        intent
    }

    pub(super) fn create_refund(&mut self, intent: &Value, amount: i64, metadata: Value) -> Value {
        let fields = json!({
            "amount": amount, "currency": intent["currency"], "payment_intent": intent["id"],
            "charge": intent["latest_charge"], "metadata": metadata, "status": "succeeded",
        });
        let refund = self.new_object(REFUND, "re", fields);
        self.announce("refund.updated", &refund);
        self.objects.push(refund.clone());
        refund
    }

    /// The buyer submits a card. Has no effect once the intent has succeeded or was cancelled.
    pub(in crate::shop) fn charge(&mut self, id: &str, accepted: bool) {
        let open = self.find(INTENT, id).filter(|it| it["status"] == "requires_payment_method");
        let Some(intent) = open else { return };
        if accepted {
            let fields = json!({
                "status": "succeeded", "amount_received": intent["amount"],
                "latest_charge": id.replace("pi_", "ch_"), "last_payment_error": null,
            });
            self.update(id, "payment_intent.succeeded", fields);
        } else {
            let error =
                json!({"type": "card_error", "code": "card_declined", "message": "Declined."});
            self.update(id, "payment_intent.payment_failed", json!({"last_payment_error": error}));
        }
    }

    /// Disputes the whole amount of an intent, and returns the dispute's id.
    pub(in crate::shop) fn open_dispute(&mut self, intent: &str) -> Result<String> {
        let intent = self.find(INTENT, intent).context("no such intent")?;
        let fields = json!({
            "amount": intent["amount"], "currency": intent["currency"], "livemode": false,
            "payment_intent": intent["id"], "charge": intent["latest_charge"], "metadata": {},
            "status": "needs_response", "reason": "fraudulent", "is_charge_refundable": false,
            "balance_transactions": [],
        });
        let dispute = self.new_object(DISPUTE, "dp", fields);
        self.announce("charge.dispute.created", &dispute);
        self.objects.push(dispute.clone());
        crate::shop::api::text(&dispute, "id")
    }

    pub(in crate::shop) fn close_dispute(&mut self, id: &str, won: bool) {
        let fields =
            json!({"status": if won { "won" } else { "lost" }, "is_charge_refundable": won});
        self.update(id, "charge.dispute.closed", fields);
    }

    /// The buyer's bank returns the newest refund of an intent.
    pub(in crate::shop) fn fail_refund(&mut self, intent: &str) -> Result<()> {
        let refund = self.all(REFUND).find(|refund| refund[INTENT] == intent);
        let id = crate::shop::api::text(refund.context("the payment has no refund")?, "id")?;
        let fields = json!({"status": "failed", "failure_reason": "expired_or_canceled_card"});
        self.update(&id, "refund.failed", fields);
        Ok(())
    }

    /// The money of each order that has a captured payment, apart from the `ignored` intents.
    pub(in crate::shop) fn ledgers(&self, ignored: &BTreeSet<String>) -> BTreeMap<String, Ledger> {
        let mut ledgers = BTreeMap::<String, Ledger>::new();
        for intent in self.all(INTENT).filter(|intent| intent["status"] == "succeeded") {
            if intent["id"].as_str().is_some_and(|id| ignored.contains(id)) {
                continue;
            }
            let order = intent["metadata"]["seatgrid_booking_id"].as_str().unwrap_or_default();
            let ledger = ledgers.entry(order.to_owned()).or_default();
            ledger.captured += amount(intent);
            ledger.refunded +=
                self.total(intent, REFUND, "succeeded") + self.total(intent, DISPUTE, "lost");
        }
        ledgers
    }
}
