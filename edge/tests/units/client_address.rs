//! The client's address behind proxies.

#[path = "../../src/http/client_address.rs"]
mod source;

use axum::http::HeaderMap;

use self::source::Proxies;

#[test]
fn only_trusted_hops_are_followed() {
    let proxies = Proxies::new(Some(&["10.0.0.0/8".into()])).unwrap();
    for (peer, header, client) in [
        ("192.0.2.1", "192.0.2.9", "192.0.2.1"),
        ("127.0.0.1", "192.0.2.9", "127.0.0.1"),
        ("10.0.0.1", "192.0.2.8, 192.0.2.9:443, 10.0.0.2", "192.0.2.9"),
        ("::ffff:10.0.0.1", "192.0.2.9", "192.0.2.9"),
        ("10.0.0.1", "192.0.2.9, unknown", "10.0.0.1"),
    ] {
        let mut headers = HeaderMap::new();
        headers.insert("x-forwarded-for", header.parse().unwrap());
        let found = proxies.client_address(peer.parse().unwrap(), &headers);
        assert_eq!(found.to_string(), client);
    }
}

#[test]
fn by_default_only_a_proxy_on_this_machine_is_trusted() {
    let proxies = Proxies::new(None).unwrap();
    let mut headers = HeaderMap::new();
    headers.insert("x-forwarded-for", "192.0.2.9".parse().unwrap());
    for (peer, client) in
        [("127.0.0.1", "192.0.2.9"), ("::1", "192.0.2.9"), ("10.0.0.1", "10.0.0.1")]
    {
        assert_eq!(proxies.client_address(peer.parse().unwrap(), &headers).to_string(), client);
    }
}
