//! An RAII guard for holds.

use std::time::Duration;

use proto::code::{Retry, meaning};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tracing::Instrument as _;

use crate::client::Client;
use crate::error::Error;
use crate::reply::{Confirmed, Done, Extended, Held};
use crate::request::{Confirm, Extend, Hold, Release};

/// Releases its hold on drop, unless the hold was confirmed or released.
///
/// The release runs in the background with the usual retries. If it fails, the hold expires
/// normally.
#[derive(Debug)]
#[must_use = "dropping the guard releases the hold"]
pub struct HoldGuard {
    client: Client,
    /// `None` after `confirm`, `release` or `into_held`.
    held: Option<Held>,
    runtime: Handle,
    extender: Option<JoinHandle<()>>,
}

impl Client {
    /// Holds specific seats and returns a guard that releases them on drop.
    ///
    /// After [`Error::Unknown`] nothing is released. Resend the same request to get its result.
    ///
    /// # Cancellation
    /// If this future is dropped, for example by a timeout, the call finishes in the background and
    /// releases any seats it obtained. To try again, build a new request: the old id would fail
    /// with `HOLD_RELEASED`.
    pub async fn hold_guarded(&self, request: Hold) -> Result<HoldGuard, Error> {
        let client = self.clone();
        // Always wait for the reply, because a release that overtook its hold would do nothing.
        let call = async move { client.hold(request).await.map(|held| client.guard(held)) };
        tokio::spawn(call.in_current_span()).await.unwrap_or_else(|error| {
            match error.try_into_panic() {
                Ok(panic) => std::panic::resume_unwind(panic),
                Err(_) => {
                    Err(Error::Unknown { message: "the runtime is shutting down".to_owned() })
                }
            }
        })
    }

    /// Wraps an existing hold in a guard. Must be called within a tokio runtime.
    pub fn guard(&self, held: Held) -> HoldGuard {
        let (client, runtime) = (self.clone(), Handle::current());
        HoldGuard { client, held: Some(held), runtime, extender: None }
    }
}

impl HoldGuard {
    /// The guarded hold.
    #[must_use = "this only borrows the hold"]
    pub fn held(&self) -> &Held {
        self.held.as_ref().expect("only consuming methods clear the hold")
    }

    /// Turns the hold into a booking.
    ///
    /// If the call fails or is cancelled, the hold is not released, because it may have been
    /// confirmed. To retry, clone [`HoldGuard::held`] beforehand and pass it to
    /// [`Client::confirm`].
    pub async fn confirm(mut self) -> Result<Confirmed, Error> {
        let request = Confirm::from(self.held());
        self.stop_extending();
        self.held = None;
        self.client.confirm(request).await
    }

    /// Releases the hold and waits for the result.
    pub async fn release(mut self) -> Result<Done, Error> {
        let request = Release::from(self.held());
        self.stop_extending();
        let released = self.client.release(request).await?;
        self.held = None;
        Ok(released)
    }

    /// Extends the hold to `ttl` from now.
    pub async fn extend(&mut self, ttl: Duration) -> Result<Extended, Error> {
        let held = self.held();
        let request = Extend::new(&held.trip, held.hold, ttl);
        let extended = self.client.extend(request).await?;
        self.held_mut().expires_at = extended.expires_at;
        Ok(extended)
    }

    /// Extends the hold to `ttl` now and every `ttl / 3`, until the guard is dropped or the hold
    /// ends.
    pub fn auto_extend(mut self, ttl: Duration) -> Self {
        self.stop_extending();
        let (client, trip, hold) =
            (self.client.clone(), self.held().trip.clone(), self.held().hold);
        self.extender = Some(self.runtime.spawn(async move {
            loop {
                match client.extend(Extend::new(&trip, hold, ttl)).await {
                    Err(error) if meaning(error.code()).retry == Retry::Never => {
                        tracing::debug!(%hold, %error, "stopped extending hold");
                        return;
                    }
                    Err(error) => tracing::warn!(%hold, %error, "failed to extend hold"),
                    Ok(_) => {}
                }
                tokio::time::sleep(ttl / 3).await;
            }
        }));
        self
    }

    /// Disarms the guard and returns the hold.
    #[must_use = "the hold is now yours to confirm or release"]
    pub fn into_held(mut self) -> Held {
        self.stop_extending();
        self.held.take().expect("only consuming methods clear the hold")
    }

    fn held_mut(&mut self) -> &mut Held {
        self.held.as_mut().expect("only consuming methods clear the hold")
    }

    fn stop_extending(&mut self) {
        if let Some(extender) = self.extender.take() {
            extender.abort();
        }
    }
}

impl Drop for HoldGuard {
    fn drop(&mut self) {
        self.stop_extending();
        if let Some(held) = self.held.take() {
            release_later(&self.runtime, &self.client, Release::from(&held));
        }
    }
}

fn release_later(runtime: &Handle, client: &Client, release: Release) {
    let (client, hold) = (client.clone(), release.hold);
    runtime.spawn(async move {
        if let Err(error) = client.release(release).await {
            tracing::warn!(%hold, %error, "failed to release dropped hold");
        }
    });
}
