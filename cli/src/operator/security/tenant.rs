//! `seatgrid tenant`: owners of trip id prefixes, and their limits.

use clap::Subcommand;
use client_sdk::{Client, Error, pb};
use serde::Serialize;
use serde_json::json;

use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, pairs, table, table_text};
use crate::base::value;
use crate::changes::metadata_change::{Change, Members, Wait};
use crate::changes::unknown_outcome::send_until_found;
use crate::context::Context;

#[derive(Debug, Subcommand)]
pub(crate) enum TenantCommand {
    /// Create a tenant. Its credentials reach only the trips whose id starts with its prefix.
    Create {
        /// Up to 24 lower-case letters, digits or `-`.
        name: String,
        /// It cannot change or overlap another tenant's, present or deleted. Default: the name and
        /// a colon.
        #[arg(long)]
        prefix: Option<String>,
        #[command(flatten)]
        limits: Limits,
    },
    /// Change a tenant's limits.
    ///
    /// Exits with 5 if a node has not confirmed the change within --timeout.
    Update {
        /// The tenant.
        name: String,
        #[command(flatten)]
        limits: Limits,
        #[command(flatten)]
        wait: Wait,
    },
    /// List the tenants and their limits.
    List,
    /// Show a tenant's usage.
    Show {
        /// The tenant.
        name: String,
    },
    /// Delete a tenant with its tokens, certificates and consumer groups. Its trips remain.
    ///
    /// Exits with 5 if a node has not confirmed the change within --timeout.
    Delete {
        /// The tenant.
        name: String,
        #[command(flatten)]
        wait: Wait,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Limits {
    /// Commands and reads per second on each node; 0 for no limit.
    #[arg(long, value_name = "N", value_parser = value::count)]
    rate: Option<u64>,
    /// Number of trips; 0 for no limit.
    #[arg(long, value_name = "N", value_parser = value::count)]
    max_trips: Option<u64>,
    /// Commands stored within the idempotency window, split evenly between shards; 0 for no limit.
    #[arg(long, value_name = "N", value_parser = value::count)]
    max_idempotency_records: Option<u64>,
}

impl Limits {
    fn rate(&self) -> Option<u32> {
        self.rate.map(|rate| u32::try_from(rate).unwrap_or(u32::MAX))
    }
}

async fn find_tenant(
    client: &Client,
    is_wanted: impl Fn(&pb::Tenant) -> bool,
) -> Result<Option<pb::Tenant>, Error> {
    Ok(client.tenants().await?.into_iter().find(is_wanted))
}

fn has_update(tenant: &pb::Tenant, update: &pb::UpdateTenantRequest) -> bool {
    tenant.name == update.name
        && update.rate.is_none_or(|rate| rate == tenant.rate)
        && update.max_trips.is_none_or(|max| max == tenant.max_trips)
        && update.max_idempotency_records.is_none_or(|max| max == tenant.max_idempotency_records)
}

/// Returns the number of tokens that the deletion has revoked.
async fn delete(context: &Context, client: &Client, name: &str) -> Result<u32, Error> {
    let count_revoked = || async {
        let tokens = client.tokens().await?;
        let revoked = tokens.iter().filter(|it| it.tenant == name && it.revoked_at_ms > 0);
        Ok::<_, Error>(revoked.count() as u32)
    };
    let revoked_before = count_revoked().await?;
    let find = || async {
        if find_tenant(client, |tenant| tenant.name == name).await?.is_some() {
            return Ok(None);
        }
        Ok(Some(count_revoked().await?.saturating_sub(revoked_before)))
    };
    send_until_found(context, || client.delete_tenant(name), find).await
}

pub(crate) async fn run(context: &Context, command: TenantCommand) -> Result<(), Failure> {
    let client = context.client().await?.near_metadata_leader().await;
    match command {
        TenantCommand::Create { name, prefix, limits } => {
            let tenant = pb::Tenant {
                prefix: prefix.unwrap_or_else(|| format!("{name}:")),
                name,
                rate: limits.rate().unwrap_or(0),
                max_trips: limits.max_trips.unwrap_or(0),
                max_idempotency_records: limits.max_idempotency_records.unwrap_or(0),
            };
            let members = Members::read(context, &client).await?;
            let find = || find_tenant(&client, |found| *found == tenant);
            let tenant =
                send_until_found(context, || client.create_tenant(tenant.clone()), find).await?;
            members.announce(Change::Tenant(&tenant)).await;
            context.print(&Row::from(tenant))
        }
        TenantCommand::Update { name, limits, wait } => {
            let rate = limits.rate();
            let Limits { max_trips, max_idempotency_records, .. } = limits;
            let request =
                pb::UpdateTenantRequest { name, rate, max_trips, max_idempotency_records };
            let members = Members::read(context, &client).await?;
            let find = || find_tenant(&client, |found| has_update(found, &request));
            let tenant =
                send_until_found(context, || client.update_tenant(request.clone()), find).await?;
            members.enforce(Change::Tenant(&tenant), &wait).await?;
            context.print(&Row::from(tenant))
        }
        TenantCommand::List => {
            let tenants = client.tenants().await?.into_iter().map(Row::from).collect();
            context.print(&Tenants { tenants })
        }
        TenantCommand::Show { name } => {
            let tenant = client.tenants().await?.into_iter().find(|tenant| tenant.name == name);
            let unknown = || Failure::with_exit(Exit::NotFound, "there is no such tenant");
            let mut row = Row::from(tenant.ok_or_else(unknown)?);
            let usage = client.usage(&row.prefix).await?;
            row.trips = Some(usage.trips);
            row.idempotency_records = Some(usage.idempotency_records);
            context.print(&row)
        }
        TenantCommand::Delete { name, wait } => {
            let members = Members::read(context, &client).await?;
            let revoked = delete(context, &client, &name).await?;
            let enforced = members.enforce(Change::DeletedTenant { name: &name }, &wait).await;
            // A second attempt would find no such tenant.
            enforced.map_err(|failure| {
                failure.with_field("retryable", &false).with_field("revoked_tokens", &revoked)
            })?;
            let message = format!(
                "deleted tenant {name} and revoked {revoked} tokens; its certificates stay \
                 invalid, even for a new tenant of that name"
            );
            context.output.done(&message, &json!({ "name": name, "revoked_tokens": revoked }))
        }
    }
}

#[derive(Serialize)]
struct Row {
    name: String,
    prefix: String,
    rate: u64,
    max_trips: u64,
    max_idempotency_records: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    trips: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    idempotency_records: Option<u64>,
}

impl From<pb::Tenant> for Row {
    fn from(tenant: pb::Tenant) -> Self {
        let pb::Tenant { name, prefix, rate, max_trips, max_idempotency_records } = tenant;
        let rate = rate.into();
        let trips = None;
        let idempotency_records = None;
        Self { name, prefix, rate, max_trips, max_idempotency_records, trips, idempotency_records }
    }
}

fn limit(value: u64) -> String {
    if value == 0 { "unlimited".to_owned() } else { value.to_string() }
}

impl Show for Row {
    fn text(&self) -> String {
        let used = |used: Option<u64>, max| match used {
            Some(used) => format!("{used} of {}", limit(max)),
            None => limit(max),
        };
        pairs(&[
            ("tenant", self.name.clone()),
            ("prefix", self.prefix.clone()),
            ("calls/s per node", limit(self.rate)),
            ("trips", used(self.trips, self.max_trips)),
            ("idempotency records", used(self.idempotency_records, self.max_idempotency_records)),
        ])
    }
}

#[derive(Serialize)]
struct Tenants {
    tenants: Vec<Row>,
}

impl Show for Tenants {
    fn text(&self) -> String {
        let mut table = table(["TENANT", "PREFIX", "RATE", "MAX TRIPS", "MAX RECORDS"]);
        for row in &self.tenants {
            let limits = [row.rate, row.max_trips, row.max_idempotency_records].map(limit);
            table.add_row([&row.name, &row.prefix].into_iter().chain(&limits));
        }
        table_text(&table)
    }
}
