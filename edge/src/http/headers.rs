//! Security and CORS response headers.

use std::time::Duration;

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use base::config::{Config, ProviderName};
use base::error::{Error, Result};
use base::http::REPLAYED;
use tower_http::cors::{AllowHeaders, AllowOrigin, CorsLayer};

pub(super) const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

const PICKER_PATHS: [&str; 4] =
    ["/api/v1/picker/", "/api/v1/plans/", "/picker.js", "/assets/picker/"];

const BASE_POLICY: &str =
    "default-src 'self'; img-src 'self' data:; base-uri 'none'; frame-ancestors 'none'";
const STRIPE_POLICY: &str = "; script-src 'self' https://js.stripe.com https://*.js.stripe.com; \
    frame-src https://js.stripe.com https://*.js.stripe.com https://hooks.stripe.com; \
    connect-src 'self' https://api.stripe.com";
const SWAGGER_POLICY: &str = "; style-src 'self' 'unsafe-inline'";

static FIXED: [(HeaderName, HeaderValue); 6] = [
    (
        header::STRICT_TRANSPORT_SECURITY,
        HeaderValue::from_static("max-age=31536000; includeSubDomains"),
    ),
    (header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
    (header::X_FRAME_OPTIONS, HeaderValue::from_static("DENY")),
    (header::X_XSS_PROTECTION, HeaderValue::from_static("1; mode=block")),
    (header::REFERRER_POLICY, HeaderValue::from_static("strict-origin")),
    (header::CACHE_CONTROL, HeaderValue::from_static("no-store")),
];

pub(super) struct SecurityHeaders {
    shop_policy: HeaderValue,
    swagger_policy: HeaderValue,
}

impl SecurityHeaders {
    pub(super) fn new(config: &Config) -> Self {
        let policy =
            |extra| format!("{BASE_POLICY}{extra}").try_into().expect("policies are ASCII");
        let stripe = config.payments.provider == Some(ProviderName::Stripe);
        Self {
            shop_policy: policy(if stripe { STRIPE_POLICY } else { "" }),
            swagger_policy: policy(SWAGGER_POLICY),
        }
    }

    pub(super) fn apply(&self, route: &str, headers: &mut HeaderMap) {
        for (name, value) in &FIXED {
            headers.entry(name).or_insert_with(|| value.clone());
        }
        let policy = match route {
            "/" => self.shop_policy.clone(),
            _ if route.starts_with("/swagger") => self.swagger_policy.clone(),
            _ => const { HeaderValue::from_static(BASE_POLICY) },
        };
        headers.insert(header::CONTENT_SECURITY_POLICY, policy);
    }
}

/// Opens what the seat picker uses to every site, whatever origins are configured. None of it
/// depends on cookies.
pub(super) async fn allow_any_origin(request: Request, next: Next) -> Response {
    let is_open = is_open_to_all(request.uri().path());
    let any_origin = [
        ("access-control-allow-origin", "*"),
        (
            "access-control-expose-headers",
            "etag, retry-after, date, idempotent-replayed, x-request-id",
        ),
        ("cross-origin-resource-policy", "cross-origin"),
    ];
    if is_open && request.method() == Method::OPTIONS {
        let preflight = [
            ("access-control-allow-methods", "GET, POST, PUT"),
            // The wildcard does not cover `Authorization`.
            ("access-control-allow-headers", "authorization, *"),
            ("access-control-max-age", "7200"),
        ];
        return (StatusCode::NO_CONTENT, any_origin, preflight).into_response();
    }
    let mut response = next.run(request).await;
    merge_vary(response.headers_mut(), is_open);
    if is_open { (any_origin, response).into_response() } else { response }
}

fn is_open_to_all(path: &str) -> bool {
    let of_show = path.strip_prefix("/api/v1/shows/").and_then(|rest| rest.split_once('/'));
    matches!(of_show, Some((_, "seating" | "seating/stream")))
        || path.starts_with("/api/v1/waiting-rooms/")
        || PICKER_PATHS.iter().any(|prefix| path.starts_with(prefix))
}

/// Leaves one `Vary` line, because nginx 1.22 follows only the last. A response that is open to all
/// does not depend on the request's CORS headers.
fn merge_vary(headers: &mut HeaderMap, is_open: bool) {
    let lines = headers.get_all(header::VARY).iter().filter_map(|line| line.to_str().ok());
    let names = lines.flat_map(|line| line.split(',')).map(str::trim);
    let is_cors = |name: &str| name == "origin" || name.starts_with("access-control-");
    let merged = Vec::from_iter(names.filter(|name| !(is_open && is_cors(name)))).join(", ");
    match HeaderValue::try_from(merged) {
        Ok(merged) if !merged.is_empty() => headers.insert(header::VARY, merged),
        _ => headers.remove(header::VARY),
    };
}

pub(super) fn cors(origins: &[String]) -> Result<Option<CorsLayer>> {
    let parse = |text: &String| {
        let origin = reqwest::Url::parse(text).ok().map(|url| url.origin());
        let origin = origin.filter(|origin| origin.is_tuple());
        origin.and_then(|origin| origin.ascii_serialization().try_into().ok()).ok_or_else(|| {
            let reason = format!("{text:?} is not an origin such as https://shop.example");
            Error::invalid("edge.http.cors_origins", reason)
        })
    };
    let allowed = match origins {
        [] => return Ok(None),
        [only] if only == "*" => AllowOrigin::any(),
        _ => AllowOrigin::list(origins.iter().map(parse).collect::<Result<Vec<_>>>()?),
    };
    let layer = CorsLayer::new()
        .allow_origin(allowed)
        .allow_methods([Method::GET, Method::POST, Method::PUT, Method::DELETE])
        .allow_headers(AllowHeaders::mirror_request())
        .expose_headers([header::ETAG, header::RETRY_AFTER, header::DATE, REQUEST_ID, REPLAYED])
        .max_age(Duration::from_secs(600));
    Ok(Some(layer))
}
