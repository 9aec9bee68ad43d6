//! Buyers without an account.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::buyer::Buyer;
use super::org::Show;
use super::{TestApp, until};

impl TestApp {
    pub(crate) async fn guest(&self, show: &Show) -> Result<Buyer> {
        let email = format!("{}@example.com", self.unique("guest"));
        let body = json!({"show_id": show.id, "email": email, "full_name": "Test Buyer"});
        self.guest_session("auth/guests", body).await
    }

    /// Follows the link in the first message to `email`.
    pub(crate) async fn guest_from_mail(&self, email: &str, booking: &str) -> Result<Buyer> {
        let mail = until("a guest's link", async || self.mailbox.to(email), |all| !all.is_empty());
        let text = mail.await?.remove(0);
        let (_, rest) = text.split_once(&format!("#/guest/{booking}/")).context("no link")?;
        let body = json!({"booking_id": booking, "token": rest.split_whitespace().next()});
        self.guest_session("auth/guests/resume", body).await
    }

    async fn guest_session(&self, path: &str, body: Value) -> Result<Buyer> {
        let session = self.public.post(path, body).await?.ok()?;
        let text = |value: &Value| value.as_str().map(str::to_owned).context("not a session");
        let (user, http) = (&session["user"], self.public.bearer(&text(&session["access_token"])?));
        Ok(Buyer { id: text(&user["id"])?, email: text(&user["email"])?, http })
    }
}
