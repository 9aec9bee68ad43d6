//! Refuses settings that a shop cannot work with, or that do not belong to its database.

use base::config::{Config, Mode};
use base::error::{Code, Error, Result};
use base::tenant::PLATFORM;
use gateway::history::{counter, mode};
use identity::audit::Actor;

use crate::app::App;
use crate::orders::reads::takings::Takings;
use crate::tickets::keys;

/// What has opened the database.
#[derive(Clone, Copy, PartialEq)]
pub enum Process {
    Server,
    /// A command that runs beside the servers. It must not change the mode under them.
    Command,
}

/// Call this before anything that can move money or queue a message.
pub fn check_settings(config: &Config) -> Result<()> {
    match config.mode() {
        None => Err(Error::invalid(
            "edge.payments.provider",
            "is not set, so buyers cannot pay; set it to stripe or external, or to sandbox for a \
            test; to sell only at the counter, set edge.payments.counter_only = true; to run \
            without the shop, pass --gateway-only",
        )),
        Some(Mode::Live | Mode::Test) if config.email.is_none() => Err(Error::invalid(
            "edge.email",
            "is not set, so buyers would not be told when a trip changes or is cancelled; set \
            edge.email.from and edge.email.smtp_url",
        )),
        Some(_) => Ok(()),
    }
}

/// Checks that the database belongs to the cluster and to the settings, and records its mode.
#[base::boxed]
pub async fn check_database(app: &App, process: Process) -> Result<()> {
    counter::ensure_not_replaced(app).await?;
    // Such settings can only publish trips.
    let Some(own) = app.config.mode() else { return Ok(()) };
    loop {
        let stored = mode::stored(app).await?;
        if stored == Some(own) {
            return Ok(());
        }
        let checked = check_change(app, stored, own, process).await;
        // A process with the same settings may have started meanwhile.
        if mode::stored(app).await? != stored {
            continue;
        }
        checked?;
        if own == Mode::Drill {
            // Live gates must not accept the tickets that the drill issues.
            keys::rotate(app, Actor::system(PLATFORM), false).await?;
        }
        if mode::replace(app, stored, own).await? {
            return Ok(());
        }
    }
}

async fn check_change(app: &App, stored: Option<Mode>, own: Mode, process: Process) -> Result<()> {
    if own == Mode::Drill {
        if mode::is_in_use(app).await? {
            return Err(Code::CONFLICT.error(
                "edge.drill is set, but another edge runs on this database; point \
                edge.database_url at a copy",
            ));
        }
        return Ok(());
    }
    let takings = Takings::read(&app.store).await?;
    match stored {
        Some(Mode::Drill) => Err(mismatch(describe(Mode::Drill), own)),
        Some(stored) if takings.has_payments || process == Process::Command => {
            Err(mismatch(describe(stored), own))
        }
        Some(_) => Ok(()),
        // An earlier release recorded no mode, and could mix payments. Real ones then decide.
        None if takings.has_provider_payments && own == Mode::Sandbox => {
            Err(mismatch("a shop with a real payment provider", own))
        }
        None if takings.has_provider_payments => Ok(()),
        None if takings.has_sandbox_captures && own != Mode::Sandbox => {
            Err(mismatch(describe(Mode::Sandbox), own))
        }
        None => Ok(()),
    }
}

fn mismatch(stored: &str, own: Mode) -> Error {
    Code::CONFLICT.error(format!(
        "the database belongs to {stored}, but the settings are those of {}; correct \
        edge.payments, edge.stripe.secret_key or edge.drill, or give this shop its own database \
        in edge.database_url",
        describe(own)
    ))
}

fn describe(mode: Mode) -> &'static str {
    match mode {
        Mode::Live => "a live shop",
        Mode::Test => "a shop with Stripe's test keys",
        Mode::Sandbox => "a sandbox shop",
        Mode::Drill => "a drill",
    }
}
