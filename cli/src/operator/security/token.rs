//! `seatgrid token`: bearer tokens for the gRPC API.

use std::time::Duration;

use clap::Subcommand;
use client_sdk::{Client, Error, pb};
use serde::Serialize;
use tls::Role;

use crate::base::failure::Failure;
use crate::base::output::{Show, table, table_text};
use crate::base::value;
use crate::base::value::unix_ms_text;
use crate::changes::metadata_change::{Change, Members, Wait};
use crate::changes::unknown_outcome::send_until_found;
use crate::context::Context;

#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Create a token and print it, once.
    Create {
        /// What the token is for. It appears in the audit log.
        name: String,
        /// booking, read-only, inventory-admin, ops, chaos, monitor or backup. Can be repeated.
        #[arg(long, required = true, value_delimiter = ',')]
        role: Vec<Role>,
        /// Confine the token to this tenant's trips.
        #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
        tenant: Option<String>,
        /// Time until it expires.
        #[arg(long, default_value = "90d", value_parser = value::positive_duration)]
        ttl: Duration,
    },
    /// List the tokens, without their secrets.
    List,
    /// Revoke a token and end its open streams.
    ///
    /// Exits with 5 if a node has not confirmed the revocation within --timeout.
    Revoke {
        /// The id from `token list`.
        id: String,
        #[command(flatten)]
        wait: Wait,
    },
}

/// Returns the token and its secret.
async fn create(
    context: &Context,
    client: &Client,
    request: pb::CreateTokenRequest,
) -> Result<(pb::Token, String), Failure> {
    let earlier = client.tokens().await?;
    let is_new = |token: &pb::Token| {
        token.name == request.name && earlier.iter().all(|old| old.id != token.id)
    };
    let send = || async {
        let (token, secret) = client.create_token(request.clone()).await?;
        Ok::<_, Error>((token, Some(secret)))
    };
    let find =
        || async { Ok(client.tokens().await?.into_iter().find(is_new).map(|it| (it, None))) };
    match send_until_found(context, send, find).await? {
        (token, Some(secret)) => Ok((token, secret)),
        (token, None) => {
            let message = format!("token {} was created, but its secret was lost", token.id);
            let hint = format!("run `seatgrid token revoke {}`, and create another", token.id);
            Err(Failure::from(Error::Unknown { message }).hint(hint))
        }
    }
}

pub(crate) async fn run(context: &Context, command: TokenCommand) -> Result<(), Failure> {
    let client = context.client().await?.near_metadata_leader().await;
    match command {
        TokenCommand::Create { name, role, tenant, ttl } => {
            let request = pb::CreateTokenRequest {
                name,
                roles: role.iter().map(Role::to_string).collect(),
                tenant: tenant.unwrap_or_default(),
                ttl_ms: u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX),
            };
            let members = Members::read(context, &client).await?;
            let (token, secret) = create(context, &client, request).await?;
            members.announce(Change::NewToken { id: &token.id }).await;
            let row = Row::from(token);
            let id = &row.id;
            let until = &row.expires_at;
            let status = format!("token {id} is valid until {until}; it cannot be shown again");
            context.output.status(&status);
            context.print(&Created { row, token: secret })
        }
        TokenCommand::List => context
            .print(&Tokens { tokens: client.tokens().await?.into_iter().map(Row::from).collect() }),
        TokenCommand::Revoke { id, wait } => {
            let members = Members::read(context, &client).await?;
            let row = Row::from(client.revoke_token(&id).await?);
            members.enforce(Change::RevokedToken { id: &row.id }, &wait).await?;
            let message = format!("revoked token {} ({})", row.name, row.id);
            context.output.done(&message, &serde_json::json!(row))
        }
    }
}

#[derive(Serialize)]
struct Row {
    id: String,
    name: String,
    roles: Vec<String>,
    tenant: Option<String>,
    state: &'static str,
    created_at: String,
    expires_at: String,
}

impl From<pb::Token> for Row {
    fn from(token: pb::Token) -> Self {
        let has_expired = token.expires_at_ms <= value::unix_ms(jiff::Timestamp::now());
        Self {
            state: match (token.revoked_at_ms, has_expired) {
                (1.., _) => "revoked",
                (0, true) => "expired",
                (0, false) => "valid",
            },
            id: token.id,
            name: token.name,
            roles: token.roles,
            tenant: Some(token.tenant).filter(|tenant| !tenant.is_empty()),
            created_at: unix_ms_text(token.created_at_ms),
            expires_at: unix_ms_text(token.expires_at_ms),
        }
    }
}

#[derive(Serialize)]
struct Created {
    #[serde(flatten)]
    row: Row,
    token: String,
}

/// Only the secret, so that it can be redirected into a file.
impl Show for Created {
    fn text(&self) -> String {
        self.token.clone()
    }
}

#[derive(Serialize)]
struct Tokens {
    tokens: Vec<Row>,
}

impl Show for Tokens {
    fn text(&self) -> String {
        let mut table = table(["ID", "NAME", "ROLES", "TENANT", "STATE", "EXPIRES"]);
        for Row { id, name, roles, tenant, state, expires_at, .. } in &self.tokens {
            let tenant = tenant.as_deref().unwrap_or("-");
            table.add_row([id.as_str(), name, &roles.join(","), tenant, state, expires_at]);
        }
        table_text(&table)
    }
}
