//! Message templates. Files are read for every message, so edits need no restart.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use minijinja::value::Serde;
use minijinja::{Environment, UndefinedBehavior};
use serde::Serialize;

use super::Template;
use crate::auth::users::User;
use crate::checkout::bookings::BookingView;
use crate::config::{Config, ProviderName};
use crate::error::{Error, Result};

#[derive(rust_embed::Embed)]
#[folder = "templates"]
struct BuiltIn;

/// The variables available to a template.
#[derive(Serialize)]
pub(super) struct Context {
    pub(super) template: Template,
    pub(super) shop: String,
    pub(super) sandbox: bool,
    pub(super) user: User,
    pub(super) link: String,
    pub(super) booking: Option<BookingView>,
    pub(super) total: Option<String>,
    pub(super) departs: Option<String>,
    pub(super) reason: Option<String>,
}

impl Context {
    /// `page` is the web shop's route that the message links to.
    pub(super) fn new(config: &Config, template: Template, user: User, page: &str) -> Self {
        Self {
            template,
            shop: config.shop_name.clone(),
            sandbox: config.payments.provider == Some(ProviderName::Sandbox),
            user,
            link: format!("{}/#/{page}", config.public_url()),
            booking: None,
            total: None,
            departs: None,
            reason: None,
        }
    }
}

pub(super) struct Templates {
    overrides: Option<PathBuf>,
}

impl Templates {
    pub(super) fn new(overrides: Option<PathBuf>) -> Result<Self> {
        if let Some(path) = overrides.as_ref().filter(|path| !path.is_dir()) {
            let reason = format!("{} is not a directory", path.display());
            return Err(Error::invalid("edge.notifications.templates", reason));
        }
        Ok(Self { overrides })
    }

    /// Values are HTML-escaped if the extension is `html`.
    pub(super) fn render(&self, extension: &str, context: &Context) -> Result<String> {
        let mut engine = Environment::new();
        // A misspelt variable fails the job instead of leaving a gap in a ticket.
        engine.set_undefined_behavior(UndefinedBehavior::SemiStrict);
        let overrides = self.overrides.clone();
        engine.set_loader(move |name| load(overrides.as_deref(), name));
        let template = engine.get_template(&format!("{}.{extension}", context.template));
        template.and_then(|template| template.render(Serde(context))).map_err(Error::internal)
    }
}

fn load(overrides: Option<&Path>, name: &str) -> Result<Option<String>, minijinja::Error> {
    match overrides.map(|directory| std::fs::read_to_string(directory.join(name))) {
        Some(Ok(text)) => Ok(Some(text.trim_start_matches('\u{feff}').replace("\r\n", "\n"))),
        Some(Err(error)) if error.kind() != ErrorKind::NotFound => {
            let kind = minijinja::ErrorKind::InvalidOperation;
            Err(minijinja::Error::new(kind, format!("cannot read the template {name}: {error}")))
        }
        _ => Ok(BuiltIn::get(name).map(|file| String::from_utf8_lossy(&file.data).into_owned())),
    }
}
