//! `seatgrid user`: accounts of the edge.

use edge::{Password, Role, User};
use rand::distr::{Alphanumeric, SampleString as _};
use serde::Serialize;

use super::edge::ConfigArg;
use crate::base::failure::Failure;
use crate::base::output::{Show, pairs};
use crate::context::Context;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum UserCommand {
    /// Create an account. A password is generated unless one is given.
    Create(CreateArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct CreateArgs {
    /// E-mail address to sign in with.
    email: String,
    /// Full name. Default: the e-mail address.
    #[arg(long)]
    name: Option<String>,
    /// Role: user, organizer or admin.
    #[arg(long, default_value = "user")]
    role: Role,
    /// Read the password from the first line of standard input.
    #[arg(long, conflicts_with = "password_hash")]
    password_stdin: bool,
    /// Import an argon2 or bcrypt hash.
    #[arg(long, value_name = "HASH")]
    password_hash: Option<String>,
    #[command(flatten)]
    config: ConfigArg,
}

#[derive(Serialize)]
struct Created {
    #[serde(flatten)]
    user: User,
    /// Only if it was generated.
    password: Option<String>,
}

impl Show for Created {
    fn text(&self) -> String {
        pairs(&[
            ("id", self.user.id.clone()),
            ("email", self.user.email.clone().unwrap_or_default()),
            ("role", self.user.role.to_string()),
            ("password", self.password.clone().unwrap_or_default()),
        ])
    }
}

pub(crate) fn generate_password() -> String {
    Alphanumeric.sample_string(&mut rand::rng(), 20)
}

pub(crate) async fn run(context: &Context, command: UserCommand) -> Result<(), Failure> {
    let UserCommand::Create(args) = command;
    let mut generated = None;
    let password = match args.password_hash {
        Some(hash) => Password::Hashed(hash),
        None if args.password_stdin => {
            Password::Plain(std::io::stdin().lines().next().transpose()?.unwrap_or_default())
        }
        None => Password::Plain(generated.insert(generate_password()).clone()),
    };
    let name = args.name.as_ref().unwrap_or(&args.email);
    let database = args.config.create_database().await?;
    let user = database.create_user(&args.email, name, password, args.role).await?;
    context.print(&Created { user, password: generated })
}
