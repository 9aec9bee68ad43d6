//! Applies the rule table to every call on the client port, and guards the admin port.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};

use axum::extract::{ConnectInfo, State};
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::IntoResponse as _;
use futures::FutureExt as _;
use futures::future::{BoxFuture, Either};
use proto::code::meaning;
use proto::limits::MAX_RESTORE_STEP_BYTES;
use proto::pb::{AuditLogEntry, Code, Problem};
use tls::Certificate;
use tonic::body::Body;
use tonic::codegen::http::{HeaderMap, Request, Response};
use tonic::metadata::MetadataMap;
use tonic::{Status, Streaming};
use tower::{Layer, Service};

use super::access::{Access, CALLER_KEY};
use super::audit_details::Audited;
use super::audit_log::{Action, AuditNote, Outcome};
use super::audit_store::Record;
use super::caller::Caller;
use super::directory::Tenant;
use super::rate::Priority;
use super::rules::{self, MONITOR, Rule};
use super::scope::CALLER;
use crate::call_memory::{Charge, Undecoded};
use crate::net::connection::ClientInfo;
use crate::net::until_revoked::UntilRevoked;

/// The largest message of any method, with its header of a compression flag and a length.
const MAX_BODY_BYTES: usize = MAX_RESTORE_STEP_BYTES + 5;

#[derive(Clone)]
pub(crate) struct AccessLayer(pub(crate) Arc<Access>);

impl<S> Layer<S> for AccessLayer {
    type Service = Guarded<S>;

    fn layer(&self, inner: S) -> Guarded<S> {
        Guarded { inner, access: Arc::clone(&self.0) }
    }
}

/// The service of [`AccessLayer`].
#[derive(Clone)]
pub(crate) struct Guarded<S> {
    inner: S,
    access: Arc<Access>,
}

impl<S> Service<Request<Body>> for Guarded<S>
where
    S: Service<Request<Body>, Response = Response<Body>> + Clone + Send + 'static,
    S::Future: Send,
    S::Error: Send,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Either<S::Future, BoxFuture<'static, Result<Response<Body>, S::Error>>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let path = request.uri().path();
        if !self.access.is_enabled && !rules::is_always_checked(path) {
            return Either::Left(self.inner.call(request));
        }
        let rule = rules::of(path);
        if rule.is_some_and(|rule| rule.needs.is_none()) {
            return Either::Left(self.inner.call(request));
        }
        // The instance that reported readiness has to serve the call.
        let clone = self.clone();
        let Self { mut inner, access } = std::mem::replace(self, clone);
        Either::Right(Box::pin(async move {
            let Admitted { request, caller, rule, action } =
                match admit(&access, rule, request).await {
                    Ok(admitted) => admitted,
                    Err(status) => return Ok(status.into_http()),
                };
            let handler = async move { inner.call(request).await };
            let mut response = CALLER.scope(Arc::clone(&caller), handler).await?;
            let failure = Status::from_header_map(response.headers());
            if let Some(action) = action {
                let outcome = Outcome {
                    error: failure.as_ref().map(|status| Problem::from_status(status).code()),
                    has_changed: caller.has_changed.load(Ordering::Relaxed),
                    is_no_op: caller.is_no_op.load(Ordering::Relaxed),
                    note: response.extensions_mut().remove::<AuditNote>(),
                };
                action.finish(outcome).await;
            }
            if rule.streams && failure.is_none() {
                let revoked = caller.revoked().boxed();
                response = response.map(|body| UntilRevoked::body(body, revoked));
            }
            Ok(response)
        }))
    }
}

struct Admitted {
    request: Request<Body>,
    caller: Arc<Caller>,
    rule: Rule,
    /// What the audit log has recorded as requested.
    action: Option<Action>,
}

async fn admit(
    access: &Arc<Access>,
    rule: Option<Rule>,
    mut request: Request<Body>,
) -> Result<Admitted, Status> {
    let info = request.extensions().get::<ClientInfo>();
    let certificate = info.and_then(|info| info.certificate.clone());
    let headers = credentials(request.headers());
    let caller = access.authenticate(&headers, certificate.as_deref()).await;
    let caller = Arc::new(caller.map_err(Problem::into_status)?);
    let Some(rule @ Rule { needs: Some(needs), .. }) = rule else {
        // Callers take this to mean an unknown method or another port, as they do without `[auth]`.
        return Err(Status::unimplemented(""));
    };
    let method = request.uri().path().rsplit('/').next().unwrap_or_default();
    let grant = caller.authorize(method, needs).map_err(Problem::into_status)?;
    if let Some(tenant) = grant.tenant.as_ref().filter(|_| !caller.is_forwarded)
        && let Some(connection) = request.extensions().get::<ClientInfo>()
    {
        access.admit_connection(connection, &tenant.settings.name).map_err(Problem::into_status)?;
    }
    if let Some(tenant) = &grant.tenant
        && let Some(memory) = Charge::current()
    {
        memory.set_tenant(&tenant.settings.name);
    }
    if rule.is_charged() && !caller.is_forwarded {
        grant.charge(Priority::Read, 1).map_err(Problem::into_status)?;
    }
    let mut action = None;
    if let Some(audit) = rule.audit.filter(|_| !caller.is_forwarded) {
        let method = method.to_owned();
        action = Some(record(&caller, grant.tenant.as_deref(), method, audit, &mut request).await?);
    }
    Ok(Admitted { request, caller, rule, action })
}

/// The headers that identify a caller.
fn credentials(all: &HeaderMap) -> MetadataMap {
    let mut headers = HeaderMap::new();
    for key in ["authorization", CALLER_KEY] {
        if let Some(value) = all.get(key) {
            headers.insert(key, value.clone());
        }
    }
    MetadataMap::from_headers(headers)
}

/// Reads a unary request into the audit log and leaves it in place for its handler.
async fn record(
    caller: &Caller,
    tenant: Option<&Tenant>,
    method: String,
    audit: Audited,
    request: &mut Request<Body>,
) -> Result<Action, Status> {
    let body = axum::body::Body::new(std::mem::take(request.body_mut()));
    let bytes = axum::body::to_bytes(body, MAX_BODY_BYTES).await;
    let bytes = bytes.map_err(|error| {
        // The layer of the calls' memory refuses a message with a status of its own.
        let refusal = Status::try_from_error(error.into_inner());
        refusal.unwrap_or_else(|_| Status::out_of_range("the request is too large"))
    })?;
    *request.body_mut() = Body::new(axum::body::Body::from(bytes.clone()));
    let body = axum::body::Body::from(bytes);
    // That layer has also decompressed it.
    let mut messages = Streaming::new_request(Undecoded, body, None, Some(MAX_BODY_BYTES));
    let detail = (audit.describe)(messages.message().await?.unwrap_or_default());
    let entry = AuditLogEntry {
        actor: caller.claims.to_string(),
        action: method,
        detail: detail.map_err(Problem::into_status)?,
        ..Default::default()
    };
    let request = Record { entry, tenant: caller.claims.tenant.clone() };
    let actions = tenant.map(|tenant| Arc::clone(&tenant.actions));
    caller.access.audit.begin(audit.log, request, actions).await.map_err(Problem::into_status)
}

/// Lets only probes through without a credential, because metrics name tenants and their groups.
pub(crate) async fn guard_admin_port(
    State(access): State<Arc<Access>>,
    ConnectInfo(client): ConnectInfo<ClientInfo>,
    request: axum::extract::Request,
    next: Next,
) -> axum::response::Response {
    let is_probe = matches!(
        request.uri().path(),
        "/healthz" | "/readyz" | "/readyz/node" | "/readyz/caught-up"
    );
    if access.is_enabled && !is_probe {
        let headers = credentials(request.headers());
        let certificate = client.certificate;
        if let Err(problem) = may_monitor(&access, &headers, certificate.as_deref()).await {
            let status = StatusCode::from_u16(meaning(problem.code()).http);
            let challenge = (problem.code() == Code::Unauthenticated)
                .then_some([("www-authenticate", "Bearer")]);
            let status = status.unwrap_or(StatusCode::FORBIDDEN);
            return (status, challenge, problem.message + "\n").into_response();
        }
    }
    next.run(request).await
}

async fn may_monitor(
    access: &Arc<Access>,
    headers: &MetadataMap,
    certificate: Option<&Certificate>,
) -> Result<(), Problem> {
    access.authenticate(headers, certificate).await?.authorize("this page", MONITOR).map(drop)
}
