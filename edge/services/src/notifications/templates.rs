//! Message templates. Files are read for every message, so edits need no restart.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use base::config::Config;
use base::error::{Error, Result};
use base::money;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use minijinja::value::Serde;
use minijinja::{Environment, UndefinedBehavior};
use serde_json::Value;

#[derive(rust_embed::Embed)]
#[folder = "templates"]
struct BuiltIn;

pub(super) struct Templates {
    overrides: Option<PathBuf>,
    time_zone: TimeZone,
}

impl Templates {
    pub(super) fn new(config: &Config) -> Result<Self> {
        let overrides = config.notifications.templates.clone();
        if let Some(path) = overrides.as_ref().filter(|path| !path.is_dir()) {
            let reason = format!("{} is not a directory", path.display());
            return Err(Error::invalid("edge.notifications.templates", reason));
        }
        Ok(Self { overrides, time_zone: config.time_zone()? })
    }

    /// Values are HTML-escaped if the file's extension is `html`.
    pub(super) fn render(&self, file: &str, variables: &Value) -> Result<String> {
        let mut engine = Environment::new();
        // A misspelt variable fails the job instead of leaving a gap in a ticket.
        engine.set_undefined_behavior(UndefinedBehavior::SemiStrict);
        let overrides = self.overrides.clone();
        let shop_zone = self.time_zone.clone();
        engine.set_loader(move |name| load(overrides.as_deref(), name));
        engine.add_filter("money", |amount: i64, currency: String| {
            money::format(amount, &currency).map_err(failure)
        });
        engine.add_filter("seat_list", |seats: Vec<String>| {
            seats.join(if seats.iter().any(|seat| seat.contains(',')) { "; " } else { ", " })
        });
        engine.add_filter("time", move |time: String, zone: Option<String>| {
            let zone = zone.map_or_else(|| Ok(shop_zone.clone()), |name| time_zones::get(&name));
            zone.and_then(|zone| Ok(local_time(time.parse()?, zone))).map_err(failure)
        });
        let template = engine.get_template(file);
        template.and_then(|template| template.render(Serde(variables))).map_err(Error::internal)
    }
}

/// An unreadable file counts too, so that its job reports the error.
pub fn has_template(config: &Config, file: &str) -> bool {
    let overrides = config.notifications.templates.as_deref();
    !matches!(load(overrides, file), Ok(None))
}

pub(super) fn local_time(time: Timestamp, zone: TimeZone) -> String {
    time.to_zoned_datetime(zone).strftime("%a %-d %b %Y, %H:%M %Z").to_string()
}

fn failure(reason: impl ToString) -> minijinja::Error {
    minijinja::Error::new(minijinja::ErrorKind::InvalidOperation, reason.to_string())
}

fn load(overrides: Option<&Path>, name: &str) -> Result<Option<String>, minijinja::Error> {
    match overrides.map(|directory| std::fs::read_to_string(directory.join(name))) {
        Some(Ok(text)) => Ok(Some(text.trim_start_matches('\u{feff}').replace("\r\n", "\n"))),
        Some(Err(error)) if error.kind() != ErrorKind::NotFound => {
            Err(failure(format!("cannot read the template {name}: {error}")))
        }
        _ => Ok(BuiltIn::get(name).map(|file| String::from_utf8_lossy(&file.data).into_owned())),
    }
}
