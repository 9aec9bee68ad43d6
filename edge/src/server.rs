//! Accepts connections and shuts down gracefully.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::extract::ConnectInfo;
use base::config::{Config, Tls};
use base::error::{Error, Result};
use base::time::Time;
use client_sdk::Client;
use futures::FutureExt as _;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::GracefulShutdown;
use tls::{Acceptor, CertStore, Clients, Listener, Protocol};
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinSet;
use tower::ServiceExt as _;

use crate::layers::{App, Layers};
use crate::operator::Operator;
use crate::{database, http, shop};

/// How long running requests and jobs may take after the stop signal.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_HEADER_BYTES: usize = 64 << 10;
/// Room for the burst of connections when a sale opens.
const LISTEN_BACKLOG: u32 = 4096;

/// An edge process that is ready to serve.
#[non_exhaustive]
pub struct Server {
    app: App,
    router: axum::Router,
    detached: http::Detached,
    listener: Listener,
}

impl Server {
    /// Opens a listening socket for [`Server::new`].
    ///
    /// # Errors
    /// If the address is in use or not local.
    pub fn bind(address: SocketAddr) -> std::io::Result<TcpListener> {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        // Accepted connections inherit this.
        socket.set_nodelay(true)?;
        socket.bind(address)?;
        socket.listen(LISTEN_BACKLOG)
    }

    /// Opens the database and sets up the providers.
    ///
    /// # Errors
    /// If a setting is invalid or the database is unavailable.
    pub async fn new(mut config: Config, client: Client, listener: TcpListener) -> Result<Self> {
        Time::follow_test_file();
        config.listen = listener.local_addr().map_err(Error::internal)?;
        config.check_listener()?;
        shop::check_settings(&config)?;
        let open = |it: &Tls| CertStore::open(None, Some((&it.cert_file, &it.key_file)));
        let store = config.tls.as_ref().map(open).transpose();
        let store = store.map_err(|error| Error::invalid("edge.tls", error.to_string()))?;
        let acceptor =
            store.clone().map(|it| Acceptor::new(it, Protocol::Http1, Clients::Anonymous));
        let mut listener = Listener::new(listener, acceptor);
        let database = http::starting::serve_during(&mut listener, database::open(&config)).await?;
        let app = Layers::new(config, database, client).await?;
        if let Some(shop) = &app.shop {
            shop.check_database().await?;
        }
        gateway::history::refresh(&app).await?;
        if let Some(shop) = &app.shop {
            http::starting::serve_during(&mut listener, shop.check_prices()).await?;
        }
        if let Some(store) = store {
            app.certificate.get_or_init(|| store);
        }
        let detached = http::Detached::default();
        Ok(Self { router: http::router(&app, detached.clone())?, detached, app, listener })
    }

    /// The URL of the listening socket.
    #[must_use]
    pub fn url(&self) -> String {
        self.app.config.listen_url()
    }

    /// Administrative access to this server's database and cluster.
    #[must_use]
    pub fn operator(&self) -> Operator {
        Operator(self.app.clone())
    }

    /// Lets `seatgrid dev` add its sample page. This is not a stable API.
    #[doc(hidden)]
    #[must_use]
    pub fn map_router(self, map: impl FnOnce(axum::Router) -> axum::Router) -> Self {
        Self { router: map(self.router), ..self }
    }

    /// Serves until `stop` completes, then lets running requests and jobs finish.
    pub async fn run(self, stop: impl Future<Output = ()>) {
        let (stopping, stopped) = oneshot::channel();
        futures::future::join(self.serve(stopped), stop.map(|()| stopping.send(()))).await.0
    }

    #[base::boxed]
    async fn serve(mut self, stopped: oneshot::Receiver<()>) {
        let app = self.app.clone();
        let mut workers = self.app.start_tasks();
        let connections = GracefulShutdown::new();
        tokio::select! {
            () = self.accept(&connections) => {}
            never = http::readiness::monitor(&app) => match never {},
            never = watch_tasks(&app, &mut workers) => match never {},
            _ = stopped => {}
        }
        drop(self.listener);
        self.app.shutdown.cancel();
        let requests = async {
            connections.shutdown().await;
            self.detached.finished().await;
        };
        let drained = futures::future::join(requests, workers.join_all());
        if tokio::time::timeout(DRAIN_TIMEOUT, drained).await.is_err() {
            tracing::warn!("stopped with requests or jobs still running");
        }
        // The file of a stopped edge must be whole, because people copy it and put it back.
        if let Err(error) = self.app.store.truncate_log().await {
            tracing::warn!(%error, "the database file is complete only with its -wal file");
        }
    }

    /// Used instead of `axum::serve`, which has no header timeout or connection limit.
    async fn accept(&mut self, connections: &GracefulShutdown) {
        let settings = &self.app.config.http;
        let slots = Arc::new(Semaphore::new(settings.max_connections.get() as usize));
        let mut http = http1::Builder::new();
        // hyper's header timeout starts when the previous response ends, so it includes idle time.
        let idle_timeout = Duration::from_millis(settings.idle_timeout_ms.get().into());
        let first_request_timeout = settings.timeout();
        http.timer(TokioTimer::new()).header_read_timeout(idle_timeout);
        http.max_buf_size(MAX_HEADER_BYTES);
        while let Ok(slot) = slots.clone().acquire_owned().await {
            let (stream, peer) = self.listener.accept().await;
            let router = self.router.clone();
            let is_used = Arc::new(AtomicBool::new(false));
            let mark_used = is_used.clone();
            let service = service_fn(move |mut request: hyper::Request<_>| {
                mark_used.store(true, Ordering::Relaxed);
                http::resolve_alias(request.uri_mut());
                request.extensions_mut().insert(ConnectInfo(peer));
                router.clone().oneshot(request)
            });
            let connection =
                connections.watch(http.serve_connection(TokioIo::new(stream), service));
            tokio::spawn(async move {
                let mut connection = pin!(connection);
                let closed =
                    match tokio::time::timeout(first_request_timeout, &mut connection).await {
                        Ok(closed) => closed,
                        Err(_) if is_used.load(Ordering::Relaxed) => connection.await,
                        Err(_) => Ok(()),
                    };
                if let Err(error) = closed {
                    tracing::debug!(%error, %peer, "connection closed");
                }
                drop(slot);
            });
        }
    }
}

async fn watch_tasks(app: &App, tasks: &mut JoinSet<()>) -> Infallible {
    while let Some(ended) = tasks.join_next().await {
        if ended.is_err() {
            app.readiness.record_lost_task();
        }
    }
    std::future::pending().await
}
