//! Buyers without an account.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::buyer::Buyer;
use super::org::Show;
use super::{TestApp, until};

impl TestApp {
    pub(crate) async fn guest(&self, show: &Show) -> Result<Buyer> {
        let email = format!("{}@example.com", self.unique("guest"));
        self.guest_at(show, &email).await
    }

    pub(crate) async fn guest_at(&self, show: &Show, email: &str) -> Result<Buyer> {
        let body = json!({"show_id": show.id, "email": email, "full_name": "Test Buyer"});
        self.guest_session("auth/guests", body).await
    }

    /// Follows the first link to the booking that was sent to `email`.
    pub(crate) async fn guest_from_mail(&self, email: &str, booking: &str) -> Result<Buyer> {
        self.guest_session("auth/guests/resume", self.guest_link(email, booking).await?).await
    }

    /// Like [`Self::guest_from_mail`], and then refreshes the session.
    pub(crate) async fn refreshed_guest(&self, email: &str, booking: &str) -> Result<Buyer> {
        let link = self.guest_link(email, booking).await?;
        let token = self.public.post("auth/guests/resume", link).await?.text("refresh_token")?;
        self.guest_session("auth/refresh", json!({"refresh_token": token})).await
    }

    async fn guest_link(&self, email: &str, booking: &str) -> Result<Value> {
        let prefix = format!("#/guest/{booking}/");
        let mail = async || self.mailbox.to(email).map(|all| all.concat());
        let text = until("a guest's link", mail, |text| text.contains(&prefix)).await?;
        let (_, rest) = text.split_once(&prefix).context("no link")?;
        Ok(json!({"booking_id": booking, "token": rest.split_whitespace().next()}))
    }

    async fn guest_session(&self, path: &str, body: Value) -> Result<Buyer> {
        let session = self.public.post(path, body).await?.ok()?;
        let text = |value: &Value| value.as_str().map(str::to_owned).context("not a session");
        let user = &session["user"];
        let http = self.public.bearer(&text(&session["access_token"])?);
        Ok(Buyer { id: text(&user["id"])?, email: text(&user["email"])?, http })
    }
}
