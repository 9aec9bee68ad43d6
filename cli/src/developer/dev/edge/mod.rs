//! The edge of `seatgrid dev`: its settings and generated credentials.

#[cfg_attr(not(feature = "edge"), path = "picker.rs")]
#[cfg_attr(feature = "edge", path = "shop.rs")]
mod site;

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use client_sdk::Options;
use edge::{Database, Password, Role, Scope, Server, User};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use proto::ids::TripId;
use tokio::net::TcpListener;

use super::Args;
use super::banner::{Banner, ShopInfo};
use crate::base::failure::Failure;
use crate::context::Context;
use crate::process::telemetry;
use crate::process::telemetry::{Flush, Service};
use crate::shop::edge::{bind, read_config};
use crate::shop::user::generate_password;

const DEFAULT_PORT: u16 = 8080;
const ADMIN_EMAIL: &str = "admin@seatgrid.test";
const URL_SYNTAX: &AsciiSet = &CONTROLS.add(b'%').add(b'?').add(b'#').add(b' ');

pub(super) struct Edge(TcpListener);

impl Edge {
    /// Binds the port before any node starts. `None` with `--no-edge`.
    pub(super) fn listen(args: &Args) -> Result<Option<Self>, Failure> {
        let on = |port| bind(([127, 0, 0, 1], port).into());
        let listener = match args.http_port {
            _ if args.no_edge => return Ok(None),
            Some(port) => on(port).map_err(|failure| failure.hint("choose another --http-port")),
            None if args.ephemeral => on(0),
            None => on(DEFAULT_PORT).or_else(|_| on(0)),
        };
        Ok(Some(Self(listener?)))
    }

    /// Completes and prints the banner, and serves until cancelled.
    pub(super) async fn serve(
        self,
        context: &Context,
        args: &Args,
        trips: &[TripId],
        banner: Banner,
    ) -> Result<(), Failure> {
        let _flush = start_telemetry(&args.dir)?;
        if let Some(clock) = args.clock_file().map(node::TestClock::new) {
            edge::Time::follow_test_cluster(move || clock.read());
        }
        let (server, info) = start(args, self.0, trips).await?;
        args.announce(context, &Banner { shop: Some(info), ..banner })?;
        server.run(std::future::pending()).await;
        Ok(())
    }
}

/// Sets the edge up, and returns its server and its part of the banner.
async fn start(
    args: &Args,
    listener: TcpListener,
    trips: &[TripId],
) -> Result<(Server, ShopInfo), Failure> {
    let dir = &args.dir;
    let file = dir.join("edge.toml");
    let credentials_file = dir.join("credentials.env");
    let metrics_token =
        saved(&credentials_file, "SEATGRID_METRICS_TOKEN").unwrap_or_else(generate_password);
    let public_url = format!("{}://{}", args.scheme(), listener.local_addr()?);
    fs::write(&file, config_text(&fs::canonicalize(dir)?, args, &public_url, &metrics_token))?;
    let client = args.client("edge", Options::default()).await?;
    let config = read_config(Some(&file))?;
    Database::provide_development_key(&config)?;
    let provider = config.payments.provider.map_or("no".into(), |name| name.to_string());
    let server = Server::new(config, client, listener).await?;
    let operator = server.operator();
    let url = server.url();
    let credentials =
        credentials(&operator.database(), &credentials_file, &url, &metrics_token).await?;
    let server = site::offer(server, &credentials, trips).await?;
    let info = ShopInfo {
        url,
        provider,
        mail_dir: cfg!(feature = "edge").then(|| dir.join("mail").display().to_string()),
        admin_email: ADMIN_EMAIL,
        admin_password: credentials.password,
        api_key: credentials.api_key,
        credentials_file: credentials_file.display().to_string(),
    };
    Ok((server, info))
}

/// Logs to `edge.log`. Like the nodes, the edge exports traces if `OTEL_*` variables say so.
fn start_telemetry(dir: &Path) -> Result<Flush, Failure> {
    let log = fs::File::options().create(true).append(true).open(dir.join("edge.log"))?;
    Ok(telemetry::start(Service::Edge, &Default::default(), Some(log), &Default::default()))
}

fn config_text(dir: &Path, args: &Args, public_url: &str, metrics_token: &str) -> String {
    let dir = dir.to_string_lossy();
    let database_url = format!("sqlite://{}/edge.db", utf8_percent_encode(&dir, URL_SYNTAX));
    let endpoints = args.endpoints();
    let mut edge = toml::toml! {
        endpoints = endpoints
        database_url = database_url
        public_url = public_url
        http.metrics_token = metrics_token
        orgs.self_service = true
    };
    edge.extend(site::settings(&dir));
    if args.secure {
        let [ca, cert, key, ops_cert, shop_cert, shop_key] =
            ["ca.crt", "edge.crt", "edge.key", "edge-ops.crt", "shop.crt", "shop.key"]
                .map(|file| format!("{dir}/certs/{file}"));
        edge.extend(toml::toml! {
            cluster.ca_file = ca
            cluster.cert_file = cert
            cluster.key_file = key
            cluster.ops_cert_file = ops_cert
            tls.cert_file = shop_cert
            tls.key_file = shop_key
        });
    }
    let table = toml::Table::from_iter([("edge".to_owned(), edge.into())]);
    format!("# Rewritten by `seatgrid dev`. Override with SEATGRID_EDGE__* variables.\n{table}")
}

struct Credentials {
    admin: User,
    /// `None` if the credentials file was deleted.
    password: Option<String>,
    api_key: String,
}

/// A value from the credentials file of an earlier run.
fn saved(file: &Path, name: &str) -> Option<String> {
    let text = fs::read_to_string(file).ok()?;
    let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='));
    value.filter(|value| !value.is_empty()).map(str::to_owned)
}

/// Creates the admin and an API key for a new database, and saves them with the current URL.
async fn credentials(
    database: &Database,
    file: &Path,
    url: &str,
    metrics_token: &str,
) -> Result<Credentials, Failure> {
    let (admin, password, api_key) = match database.find_user(ADMIN_EMAIL).await? {
        Some(admin) => {
            (admin, saved(file, "SEATGRID_ADMIN_PASSWORD"), saved(file, "SEATGRID_API_KEY"))
        }
        None => {
            let password = generate_password();
            let plain = Password::Plain(password.clone());
            let admin = database.create_user(ADMIN_EMAIL, "Admin", plain, Role::Admin).await?;
            (admin, Some(password), None)
        }
    };
    let api_key = match api_key {
        Some(key) => key,
        None => database.create_api_key("dev", Scope::Manage).await?.key,
    };
    let text = format!(
        "SEATGRID_URL={url}\nSEATGRID_API_KEY={api_key}\nSEATGRID_ADMIN_EMAIL={ADMIN_EMAIL}\n\
         SEATGRID_ADMIN_PASSWORD={}\nSEATGRID_METRICS_TOKEN={metrics_token}\n",
        password.as_deref().unwrap_or_default()
    );
    let mut output =
        fs::File::options().write(true).create(true).truncate(true).mode(0o600).open(file)?;
    output.write_all(text.as_bytes())?;
    Ok(Credentials { admin, password, api_key })
}
