//! Which kinds of payment the database has. These reads can scan the whole table.

use base::error::Result;
use base::store::{Store, sql};

pub struct Takings {
    pub has_payments: bool,
    /// Some were made while Stripe or an adapter was configured.
    pub has_provider_payments: bool,
    /// Counter sales are left out: a shop without a provider stores them as the sandbox's too.
    pub has_sandbox_captures: bool,
}

impl Takings {
    pub async fn read(store: &Store) -> Result<Self> {
        let any = "SELECT id FROM payments LIMIT 1";
        let real = "SELECT id FROM payments WHERE provider <> 'sandbox' LIMIT 1";
        let sandbox = "SELECT id FROM sandbox_intents WHERE status = 'captured' LIMIT 1";
        Ok(Self {
            has_payments: has_row(store, any).await?,
            has_provider_payments: has_row(store, real).await?,
            has_sandbox_captures: has_row(store, sandbox).await?,
        })
    }
}

async fn has_row(store: &Store, select: &'static str) -> Result<bool> {
    Ok(sql!(select).slow().optional::<(String,)>(&store.reader).await?.is_some())
}
