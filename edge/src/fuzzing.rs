//! Entry points for the fuzz targets.

/// Whether `header` is a valid `Stripe-Signature` for `body` at the given time.
pub fn stripe_signature(secret: &str, header: &str, body: &[u8], now_s: i64) -> bool {
    sales::payments::signature::verify(secret, header, body, now_s).is_ok()
}

/// The client address for an `X-Forwarded-For` value sent by a trusted proxy.
pub fn forwarded_for(proxy: std::net::IpAddr, header: &str) -> std::net::IpAddr {
    crate::http::client_address::resolve(proxy, [header].into_iter(), &[proxy.into()])
}
