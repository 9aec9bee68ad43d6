//! Keeps one tenant of the cluster for each organisation, with its plan's limits.
//!
//! The cluster applies a tenant's limits to calls made with a token of that tenant. The token is
//! stored encrypted in the organisation's row, and every edge process connects with it.

use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicBool, Ordering};

use base::config::{ClusterAccess, Config};
use base::error::{Error, Result};
use base::store::{Row, Sealed, Statement, row, sql};
use base::time::Time;
use client_sdk::{Client, Credentials, pb};
use futures::FutureExt as _;
use secrecy::{ExposeSecret as _, SecretString};
use tokio::sync::Mutex;

use super::{Org, plans};
use crate::app::App;

pub(super) const SYNC_INTERVAL_MS: u64 = 5000;
/// The longest lifetime that the cluster grants. Revoking a token makes the edge replace it.
const TOKEN_TTL_MS: u64 = 3650 * 86_400_000;
const SETTING: &str = "edge.cluster.ops_token_file or ops_cert_file";

pub struct Tenants {
    /// Verifies the cluster, and identifies no caller.
    tls: Credentials,
    ops: Mutex<Ops>,
    is_rejected: AtomicBool,
    /// The id of the token in use, by organisation. Held during a sync.
    connected: Mutex<HashMap<String, String>>,
}

/// The credential that manages tenants.
struct Ops {
    credentials: Credentials,
    /// The last contents of `ops_token_file`.
    token: SecretString,
    client: Option<Client>,
}

impl Ops {
    /// Drops the client if the file has another token.
    fn read_token(&mut self, config: &Config) -> Result<()> {
        let Some(file) = &config.cluster.ops_token_file else { return Ok(()) };
        let token = std::fs::read_to_string(file).map_err(|e| Error::invalid(SETTING, e))?;
        if token != self.token.expose_secret() {
            let credentials = self.credentials.clone().token(token.trim_start_matches('\u{feff}'));
            *self = Self { credentials, token: token.into(), client: None };
        }
        Ok(())
    }
}

struct Token {
    cluster_token_id: Option<String>,
    cluster_token: Option<Sealed>,
}
row!(Token: cluster_token_id, cluster_token);

struct Record(Org, Token);

impl sqlx::FromRow<'_, sqlx::any::AnyRow> for Record {
    fn from_row(row: &sqlx::any::AnyRow) -> sqlx::Result<Self> {
        Ok(Self(Org::from_row(row)?, Token::from_row(row)?))
    }
}

impl Row for Record {
    fn columns() -> Vec<&'static str> {
        [Org::columns(), Token::columns()].concat()
    }
}

impl Tenants {
    /// `None` without a credential that can create tenants.
    pub fn new(config: &Config) -> Result<Option<Self>> {
        let ClusterAccess { ca_file, ops_cert_file, ops_token_file, .. } = &config.cluster;
        let tls = || {
            let tls = ca_file.as_ref().map(Credentials::tls);
            tls.ok_or_else(|| Error::invalid(SETTING, "needs edge.cluster.ca_file"))
        };
        let credentials = match (ops_token_file, ops_cert_file) {
            (Some(_), _) => tls()?,
            (None, Some(cert)) => tls()?.certificate(cert, cert.with_extension("key")),
            (None, None) => return Ok(None),
        };
        let mut ops = Ops { credentials, token: String::new().into(), client: None };
        ops.read_token(config)?;
        Ok(Some(Self {
            tls: tls()?,
            ops: Mutex::new(ops),
            is_rejected: Default::default(),
            connected: Default::default(),
        }))
    }

    /// Whether the cluster has rejected the `ops` credential since it last worked.
    pub fn is_rejected(&self) -> bool {
        self.is_rejected.load(Ordering::Relaxed)
    }

    /// The `ops` client, and the cluster's tenants.
    async fn list(&self, app: &App) -> Result<(Client, Vec<pb::Tenant>)> {
        let mut ops = self.ops.lock().await;
        if let Err(error) = ops.read_token(&app.config) {
            tracing::warn!(%error, "keeping the previous token");
        }
        let client = match ops.client.clone() {
            Some(client) => client,
            None => connect(app, &ops.credentials).await.map_err(|e| self.failed(e))?,
        };
        ops.client = Some(client.clone());
        drop(ops);
        let tenants = client.tenants().await.map_err(|e| self.failed(e))?;
        self.is_rejected.store(false, Ordering::Relaxed);
        Ok((client, tenants))
    }

    fn failed(&self, error: client_sdk::Error) -> Error {
        if matches!(error.code(), pb::Code::Unauthenticated | pb::Code::PermissionDenied) {
            self.is_rejected.store(true, Ordering::Relaxed);
            tracing::error!(%error, "the cluster rejects {SETTING}; replace the file");
        }
        refused(error)
    }

    async fn sync(&self, app: &App, organisations: Statement) -> Result<()> {
        let mut connected = self.connected.lock().await;
        // Rows are read first, so that the list has every token that they name.
        let records: Vec<Record> = organisations.all(&app.store.reader).await?;
        if records.is_empty() {
            return Ok(());
        }
        let (ops, tenants) = &self.list(app).await?;
        let tenants: HashMap<_, _> = tenants.iter().map(|it| (it.name.clone(), it)).collect();
        let tokens = ops.tokens().await.map_err(|e| self.failed(e))?;
        let live: HashSet<_> = tokens.into_iter().filter(is_live).map(|token| token.id).collect();
        for Record(org, token) in records {
            let synced = async {
                apply_plan(app, ops, &org, tenants.get(&name(&org.id)).copied()).await?;
                let (id, secret) = live_token(app, ops, &org, token, &live).await?;
                if connected.get(&org.id) != Some(&id) {
                    let credentials = self.tls.clone().token(secret.expose_secret());
                    let client = connect(app, &credentials).await.map_err(refused)?;
                    app.cluster.set_tenant(&org.id, client);
                    connected.insert(org.id.clone(), id);
                }
                Result::<()>::Ok(())
            };
            if let Err(error) = synced.await {
                tracing::warn!(org = org.id, %error, "cannot set up the organisation's tenant");
            }
        }
        Ok(())
    }
}

/// The name of the organisation's tenant.
pub fn name(org: &str) -> String {
    format!("org-{org}")
}

/// A cluster has room for 1,000 tenants, so an organizer gets one only on opening a trip.
pub(super) async fn sync(app: App) -> Result<()> {
    let select = "SELECT * FROM organisations
        WHERE organizer_id IS NULL OR cluster_token_id IS NOT NULL ORDER BY id";
    match &app.tenants {
        Some(tenants) => tenants.sync(&app, sql!(select)).await,
        None => Ok(()),
    }
}

/// The client for opening the organisation's trips: its tenant's, or without one the edge's own.
pub async fn client(app: &App, org: &Org) -> Result<Client> {
    org.ensure_active()?;
    ensure_connected(app, org).await;
    Ok(app.cluster.client_of(&org.id).clone())
}

pub(super) async fn ensure_connected(app: &App, org: &Org) {
    if app.cluster.tenant(&org.id).is_none() {
        sync_now(app, org).await;
    }
}

/// Applies a committed change before its response. After a failure the periodic sync does.
pub(super) async fn sync_now(app: &App, org: &Org) {
    let Some(tenants) = &app.tenants else { return };
    let sync = tenants.sync(app, sql!("SELECT * FROM organisations WHERE id = $1", org.id));
    let sync = tokio::time::timeout(app.config.http.timeout() / 2, sync.boxed());
    if let Err(error) = sync.await.unwrap_or_else(|_| Err(Error::timed_out())) {
        tracing::warn!(%error, "tenants will be updated later");
    }
}

/// Whether the cluster has trips or a tenant that a new organisation with this id would take over.
pub(super) async fn is_in_use(app: &App, org: &Org) -> Result<bool> {
    let name = name(&org.id);
    let prefix = org.trip_prefix();
    if let Some(tenants) = &app.tenants {
        let (_, all) = tenants.list(app).await?;
        let overlaps = |other: &str| other.starts_with(&prefix) || prefix.starts_with(other);
        if all.iter().any(|other| other.name == name || overlaps(&other.prefix)) {
            return Ok(true);
        }
    }
    Ok(app.cluster.client.usage(&prefix).await?.trips > 0)
}

async fn connect(app: &App, credentials: &Credentials) -> Result<Client, client_sdk::Error> {
    let own = &app.cluster.client;
    let client = own.connect_as(credentials);
    Box::pin(client).await
}

/// The cause is the edge's configuration or the cluster, never the caller's request.
fn refused(error: client_sdk::Error) -> Error {
    Error::unavailable("the cluster's tenant registry", error)
}

fn is_live(token: &pb::Token) -> bool {
    token.revoked_at_ms == 0 && !Time::from_wire(token.expires_at_ms).is_some_and(Time::has_passed)
}

async fn apply_plan(
    app: &App,
    ops: &Client,
    org: &Org,
    present: Option<&pb::Tenant>,
) -> Result<()> {
    let plan = plans::of(app, org)?;
    // In the cluster, 0 means no limit.
    let [rate, trips] = [plan.rate, plan.trips].map(|limit| limit.map_or(0, |n| n.max(1)));
    let name = name(&org.id);
    let prefix = org.trip_prefix();
    let max_trips = u64::from(trips);
    let applied = match present {
        None => {
            let tenant = pb::Tenant { name, prefix, rate, max_trips, ..Default::default() };
            ops.create_tenant(tenant).await
        }
        Some(tenant) if tenant.prefix != prefix => {
            return Err(Error::internal(format!("the tenant {name} has another prefix")));
        }
        Some(tenant) if (tenant.rate, tenant.max_trips) == (rate, max_trips) => return Ok(()),
        Some(_) => {
            let rate = Some(rate);
            let max_trips = Some(max_trips);
            let update = pb::UpdateTenantRequest { name, rate, max_trips, ..Default::default() };
            ops.update_tenant(update).await
        }
    };
    applied.map(drop).map_err(refused)
}

/// The stored token's id and secret, after replacing it if the cluster no longer accepts it.
async fn live_token(
    app: &App,
    ops: &Client,
    org: &Org,
    stored: Token,
    live: &HashSet<String>,
) -> Result<(String, SecretString)> {
    let store = &app.store;
    let old_id = stored.cluster_token_id.unwrap_or_default();
    if let Some(secret) = stored.cluster_token.filter(|_| live.contains(&old_id)) {
        return Ok((old_id, store.vault.open(&secret)?.into()));
    }
    let request = pb::CreateTokenRequest {
        name: format!("edge.{}", org.id),
        roles: vec!["booking".into(), "inventory-admin".into()],
        tenant: name(&org.id),
        ttl_ms: TOKEN_TTL_MS,
    };
    let (token, secret) = ops.create_token(request).await.map_err(refused)?;
    let replace = "UPDATE organisations SET cluster_token_id = $3, cluster_token = $4
        WHERE id = $1 AND COALESCE(cluster_token_id, '') = $2";
    let replace = sql!(replace, org.id, old_id, token.id, store.vault.seal(&secret));
    if replace.execute(&store.writer).await? == 0 {
        ops.revoke_token(&token.id).await.map_err(refused)?;
        return Err(Error::internal("another process has just replaced the token"));
    }
    // The old token may only have been missing from a node that lags. Otherwise this fails.
    if !old_id.is_empty() {
        drop(ops.revoke_token(&old_id).await);
    }
    Ok((token.id, secret.into()))
}
