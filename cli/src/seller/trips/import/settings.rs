//! The settings that a feed keeps from one import to the next: its id prefix, its time zone and its
//! fleet rules. The cluster stores them under the `--feed-id`.
//!
//! An option that is left out keeps its stored value. Two would do harm if they replaced it, so
//! they need `--reset-settings`: another prefix opens each trip again, and `--layout` opens the
//! trips that the rules skip.

use client_sdk::Client;
use serde::{Deserialize, Serialize};

use super::GtfsArgs;
use super::fleet_file::{FleetFile, FleetSource};
use crate::base::failure::Failure;
use crate::context::Context;

/// The cluster's limit.
const MAX_BYTES: usize = 64 << 10;

/// The cluster stores this as JSON, so new fields need a default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Settings {
    /// Includes the prefix of the tenant.
    id_prefix: String,
    time_zone: Option<String>,
    fleet: Option<FleetSource>,
}

impl Settings {
    /// The stored settings of the feed, if it has any and they are to be used.
    pub(super) async fn load(client: &Client, args: &GtfsArgs) -> Result<Option<Self>, Failure> {
        let Some(name) = &args.feed_id else { return Ok(None) };
        if args.reset_settings {
            return Ok(None);
        }
        let stored = client.import_settings(name).await?;
        if stored.is_empty() {
            return Ok(None);
        }
        serde_json::from_slice(&stored).map(Some).map_err(|error| {
            Failure::new(format!("cannot read the stored settings of the feed {name}: {error}"))
                .hint("pass --reset-settings with all options of the feed")
        })
    }

    /// Completes the options with the `stored` settings. `fleet` is the file of `--fleet`.
    pub(super) fn resolve(
        args: &GtfsArgs,
        fleet: Option<FleetSource>,
        tenant_prefix: &str,
        stored: Option<&Self>,
    ) -> Result<Self, Failure> {
        let given_prefix = args.id_prefix.as_ref().map(|prefix| {
            let own = prefix.strip_prefix(tenant_prefix).unwrap_or(prefix);
            format!("{tenant_prefix}{own}")
        });
        let mut settings = match stored {
            Some(stored) => stored.clone(),
            None => {
                let id_prefix = given_prefix.clone().unwrap_or_else(|| tenant_prefix.to_owned());
                Self { id_prefix, ..Self::default() }
            }
        };
        if let Some(given) = given_prefix
            && given != settings.id_prefix
        {
            let own = &settings.id_prefix;
            let message = format!("this feed's trips have the id prefix {own:?}, not {given:?}");
            let hint = "leave out --id-prefix, or pass another --feed-id for another feed; \
                        --reset-settings replaces the prefix";
            return Err(Failure::usage(message).hint(hint));
        }
        if let Some(zone) = &args.time_zone {
            settings.time_zone = zone.iana_name().map(str::to_owned);
        }
        settings.fleet = fleet.or(settings.fleet);
        let names_one_vehicle = args.layout.is_some() || args.classes.is_some();
        match &settings.fleet {
            Some(rules) if names_one_vehicle => {
                let message = format!("this feed has the fleet rules of {}", rules.path.display());
                let hint = "leave out --layout and --classes to use them, or pass \
                            --reset-settings to give every trip one vehicle";
                Err(Failure::usage(message).hint(hint))
            }
            None if args.layout.is_none() => {
                Err(Failure::usage("this feed has no stored fleet rules")
                    .hint("pass --layout or --fleet, and check the spelling of --feed-id"))
            }
            _ => Ok(settings),
        }
    }

    /// Reads the layouts and classes that the stored rules name.
    pub(super) fn read_fleet(&self, context: &Context) -> Result<Option<FleetFile>, Failure> {
        let Some(source) = self.fleet.clone() else { return Ok(None) };
        // Either version could be meant, and the wrong one sells seats that do not exist.
        if source.is_edited() {
            let path = source.path.display();
            let failure = Failure::usage(format!("{path} has changed since this feed stored it"));
            return Err(failure.hint("pass --fleet with the file that has the rules to use"));
        }
        context.output.status(&format!("using the stored rules of {}", source.path.display()));
        let hint = "these are the feed's stored rules; pass --fleet if their files have moved";
        FleetFile::read(context, source).map(Some).map_err(|failure| failure.hint(hint))
    }

    pub(super) fn reader_options(&self) -> Result<gtfs::Options, Failure> {
        let zone = self.time_zone.as_deref().map(time_zones::get).transpose();
        let zone = zone.map_err(|error| Failure::new(format!("the feed's time zone: {error}")))?;
        Ok(gtfs::Options::new(zone, self.id_prefix.clone()))
    }

    pub(super) async fn store(mut self, client: &Client, name: &str) -> Result<(), Failure> {
        let mut encoded = self.encode()?;
        // Later imports then read the rules from their file.
        if encoded.len() > MAX_BYTES
            && let Some(fleet) = &mut self.fleet
        {
            fleet.text = None;
            encoded = self.encode()?;
        }
        let stored = client.set_import_settings(name, encoded).await;
        stored.map_err(|error| Failure::from(error).within("cannot store the feed's settings"))
    }

    fn encode(&self) -> Result<Vec<u8>, Failure> {
        serde_json::to_vec(self)
            .map_err(|error| Failure::new(format!("cannot store the feed's settings: {error}")))
    }
}
