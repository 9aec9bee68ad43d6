//! Sale rules, one file per command. Each has a `check` that can refuse, and an `apply` that calls
//! it before mutating anything.

mod batch;
mod block;
mod cancel;
pub(super) mod canonical;
mod choose;
mod confirm;
mod conflicts;
mod dedup;
mod dispatch;
mod expire;
mod extend;
mod grant;
mod hold;
mod hold_best;
mod hold_quantity;
mod lookup;
mod payment;
mod release;
mod sales;
mod swap;
