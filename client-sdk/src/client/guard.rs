//! An RAII guard for holds.

use std::time::Duration;

use proto::code::{Retry, meaning};
use proto::pb::HoldState;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tracing::Instrument as _;

use crate::client::Client;
use crate::client::open_guards::OpenGuard;
use crate::client::operation::Operation;
use crate::client::settle::settle_later;
use crate::error::Error;
use crate::reply::{Booked, Confirmed, Done, Extended, Held, PaymentBegun, Swapped};
use crate::request::id::is_default;
use crate::request::{BeginPayment, Extend, HoldWith, Release, Swap};

/// Releases its hold on drop, unless the hold was confirmed or released.
///
/// Once a payment has begun, through the guard or not, dropping releases nothing: the buyer may
/// have been charged. Only [`HoldGuard::release`] or the payment window then ends the hold.
///
/// The release runs in the background with the usual retries. If it fails, the hold expires
/// normally. If a client has several guards of one hold, only the last one releases it.
/// [`Client::close`] waits for open guards.
#[derive(Debug)]
#[must_use = "dropping the guard releases the hold"]
pub struct HoldGuard {
    client: Client,
    held: Held,
    disarmed: bool,
    runtime: Handle,
    extender: Option<JoinHandle<()>>,
    open: OpenGuard,
}

impl Client {
    /// Holds places and returns a guard that releases them on drop.
    ///
    /// If another request has created the hold with the same id, that request may be paying for it,
    /// so this guard releases it only through [`HoldGuard::release`].
    ///
    /// After [`Error::Unknown`], a hold whose id the caller chose is left alone. Resend the same
    /// request to get its result. With a generated id, the client finds out the result in the
    /// background and releases the hold, unless the request is resent through this client first.
    ///
    /// # Cancellation
    /// If this future is dropped, for example by a timeout, the call finishes in the background and
    /// releases any seats it obtained. To try again, build a new request: the old id would fail
    /// with `HOLD_RELEASED`.
    pub async fn hold_guarded(&self, request: impl Into<HoldWith>) -> Result<HoldGuard, Error> {
        let client = self.clone();
        let request: HoldWith = request.into();
        // Always wait for the reply, because a release that overtook its hold would do nothing.
        let working = client.guarded.work();
        let open = client.guarded.open.add();
        let call = async move {
            let _working = working;
            // A guard takes a replayed hold for its own if its call was resent. With an id that
            // other requests may share, an early attempt would make it release their hold.
            let sender = Client { hedges: is_default(request.id), ..client.clone() };
            let outcome = sender.send(request.clone()).await.inspect_err(|error| {
                if error.may_have_executed() && is_default(request.id) {
                    settle_later(&client, request);
                }
            })?;
            let owned = outcome.is_own();
            outcome.into_current().map(|held| HoldGuard::new(client, held, owned, open))
        };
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
    ///
    /// If other processes may send the same hold id, use [`Client::hold_guarded`].
    pub fn guard(&self, held: Held) -> HoldGuard {
        HoldGuard::new(self.clone(), held, true, self.guarded.open.add())
    }
}

impl HoldGuard {
    fn new(client: Client, held: Held, owned: bool, open: OpenGuard) -> Self {
        let runtime = Handle::current();
        client.guarded.add(&held, owned);
        Self { client, held, disarmed: false, runtime, extender: None, open }
    }

    /// The guarded hold, as of the last call of a method of this guard.
    #[must_use = "this only borrows the hold"]
    pub fn held(&self) -> &Held {
        self.open.enter();
        &self.held
    }

    /// Confirms the hold and returns its present places.
    ///
    /// If the call fails or is cancelled, the hold is not released, because it may have been
    /// confirmed. To retry, clone [`HoldGuard::held`] beforehand and pass it to [`Client::book`].
    pub async fn book(mut self) -> Result<Booked, Error> {
        self.open.enter();
        self.stop_extending();
        self.disarmed = true;
        self.client.book(&self.held).await
    }

    /// Like [`HoldGuard::book`], without the places.
    pub async fn confirm(self) -> Result<Confirmed, Error> {
        Ok(self.book().await?.confirmed)
    }

    /// Releases the hold, also during payment, and waits for the result.
    pub async fn release(mut self) -> Result<Done, Error> {
        self.open.enter();
        self.stop_extending();
        let released = self.client.release(&self.held).await?;
        self.disarmed = true;
        Ok(released)
    }

    /// Extends the hold to `ttl` from now.
    pub async fn extend(&mut self, ttl: Duration) -> Result<Extended, Error> {
        let extended = self.send(Extend::new(&self.held.trip, self.held.hold, ttl)).await?;
        self.held.expires_at = extended.expires_at;
        Ok(extended)
    }

    /// Starts a payment with the trip's maximum window.
    pub async fn begin_payment(&mut self) -> Result<PaymentBegun, Error> {
        let begun = self.send(BeginPayment::from(&self.held)).await?;
        self.held.expires_at = begun.pinned_until;
        Ok(begun)
    }

    /// Exchanges seats, and keeps the new fencing token for the confirm.
    pub async fn swap(
        &mut self,
        give: impl IntoIterator<Item = impl Into<String>>,
        take: impl IntoIterator<Item = impl Into<String>>,
    ) -> Result<Swapped, Error> {
        let swap = Swap::new(&self.held.trip, self.held.hold, give, take).fence(self.held.fence);
        let swapped = self.send(swap).await?;
        self.held.fence = swapped.fence;
        Ok(swapped)
    }

    /// Extends the hold to `ttl` now and every `ttl / 3`, until the guard is dropped or the hold
    /// ends.
    pub fn auto_extend(mut self, ttl: Duration) -> Self {
        self.stop_extending();
        let client = self.client.clone();
        let trip = self.held().trip.clone();
        let hold = self.held().hold;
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
        self.disarmed = true;
        self.held.clone()
    }

    /// Sends a command for the hold and records its present seats.
    async fn send<R: Operation>(&mut self, request: R) -> Result<R::Output, Error> {
        self.open.enter();
        let outcome = self.client.send(request).await?.check()?;
        if let Some(places) = outcome.places {
            self.held.seats = places.seats;
        }
        Ok(outcome.value)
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
        if self.client.guarded.remove(&self.held, self.disarmed) {
            release_later(&self.runtime, &self.client, Release::from(&self.held));
        }
    }
}

fn release_later(runtime: &Handle, client: &Client, release: Release) {
    let client = client.clone();
    let hold = release.hold;
    let working = client.guarded.work();
    runtime.spawn(async move {
        let _working = working;
        if let Err(error) = release_unless_paid(&client, release).await {
            tracing::warn!(%hold, %error, "failed to release dropped hold");
        }
    });
}

/// Another process may have begun the payment. A release has no condition, so one that begins after
/// the read is not noticed.
async fn release_unless_paid(client: &Client, release: Release) -> Result<(), Error> {
    let state = client.get_hold(&release.trip, release.hold).await?.state();
    if !matches!(state, HoldState::Paying | HoldState::Confirmed) {
        client.release(release).await?;
    }
    Ok(())
}
