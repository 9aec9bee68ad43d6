//! Which API responses a shared cache may store.

use axum::extract::Request;
use axum::http::header::{AUTHORIZATION, CACHE_CONTROL, VARY};
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;

/// Browsers revalidate every time. nginx would store nothing with `no-cache`.
pub(super) const SHARED: &str = "public, max-age=0, s-maxage=1";

/// Routes below `/api/v1` that give every caller the same answer. The shipped nginx file lists the
/// prefixes of both lists.
const PUBLIC_ROUTES: [&str; 15] = [
    "/search",
    "/search/stations",
    "/season-tickets",
    "/season-tickets/{id}",
    "/season-tickets/{id}/availability",
    "/shop",
    "/shows",
    "/shows/{id}",
    "/shows/{id}/availability",
    "/shows/{id}/checkout",
    "/shows/{id}/fares",
    "/shows/{id}/seating",
    "/shows/{id}/seats",
    "/shows/{id}/zones",
    "/waiting-rooms/{id}",
];
/// These also show organizers their drafts.
const ROUTES_WITH_DRAFTS: [&str; 3] = ["/events", "/events/{slug}", "/events/{slug}/shows"];

/// A read of the catalog without credentials.
pub(super) struct AnonymousRead {
    varies_by_caller: bool,
}

impl AnonymousRead {
    pub(super) fn of(route: &str, request: &Request) -> Option<Self> {
        let headers = request.headers();
        let has_credentials =
            headers.contains_key(AUTHORIZATION) || headers.contains_key("x-api-key");
        if has_credentials || !request.method().is_safe() {
            return None;
        }
        let route = route.strip_prefix("/api/v1")?;
        let varies_by_caller = ROUTES_WITH_DRAFTS.contains(&route);
        (varies_by_caller || PUBLIC_ROUTES.contains(&route)).then_some(Self { varies_by_caller })
    }

    pub(super) fn allow_storing(self, response: &mut Response) {
        if !matches!(response.status(), StatusCode::OK | StatusCode::NOT_MODIFIED) {
            return;
        }
        let headers = response.headers_mut();
        headers.insert(CACHE_CONTROL, HeaderValue::from_static(SHARED));
        if self.varies_by_caller {
            headers.append(VARY, HeaderValue::from_static("authorization, x-api-key"));
        }
    }
}
