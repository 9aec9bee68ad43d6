//! Errors for what this build leaves out.

use clap::error::{ContextKind, ErrorKind};

use super::failure::Failure;

/// Names the Cargo feature that an unknown subcommand needs, if there is one.
pub(crate) fn missing_command(error: &clap::Error) -> Option<Failure> {
    let command = error.get(ContextKind::InvalidSubcommand)?.to_string();
    let (feature, is_enabled) = match command.as_str() {
        "api-key" | "edge" | "user" => ("gateway", cfg!(feature = "gateway")),
        "check-in" | "price-changes" | "publish" | "rush" | "saga" => {
            ("edge", cfg!(feature = "edge"))
        }
        "bench" | "capacity" => ("bench", cfg!(feature = "bench")),
        _ => return None,
    };
    (!is_enabled).then(|| missing(&command, feature))
}

pub(crate) fn missing(word: &str, feature: &str) -> Failure {
    let message = format!("this build of seatgrid does not include `{word}`");
    Failure::from(clap::Error::raw(ErrorKind::UnknownArgument, message))
        .hint(format!("build it with `--features {feature}`"))
}
