//! Entry points for the fuzz targets.

/// Whether `header` is a valid `Stripe-Signature` for `body` at the given time.
pub fn stripe_signature(secret: &str, header: &str, body: &[u8], now_s: i64) -> bool {
    sales::payments::signature::verify(secret, header, body, now_s).is_ok()
}

/// The client address for an `X-Forwarded-For` value sent by a trusted proxy.
pub fn forwarded_for(proxy: std::net::IpAddr, header: &str) -> std::net::IpAddr {
    crate::http::client_address::resolve(proxy, [header].into_iter(), &[proxy.into()])
}

/// The stops and the amount of each fare in a CSV file, for the route A, B, C and the zone `First`.
pub fn fare_table(file: &[u8], currency: &str) -> Option<Vec<(String, String, u32)>> {
    let stops = ["A", "B", "C"].map(|name| (name.to_owned(), name.to_owned()));
    let fares = services::read_fares(file, &stops, &["First".to_owned()], currency).ok()?.fares;
    Some(fares.into_iter().map(|fare| (fare.from, fare.to, fare.amount)).collect())
}
