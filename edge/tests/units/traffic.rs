//! Settings under which traffic would leave the machine unencrypted. Nothing here connects.

use base::config::Config;
use base::error::Result;
use base::store::postgres_tls;
use reqwest::Url;

fn parse(lines: &str) -> Result<Config> {
    Config::parse(&format!("[edge]\n{lines}"), [])
}

#[test]
fn a_plaintext_url_is_refused_unless_its_host_is_local_or_listed() {
    for (key, line) in [
        ("public_url", "public_url = 'URL'"),
        ("oidc.jwks_url", "oidc = { issuer = 'a', audience = 'b', jwks_url = 'URL' }"),
        ("stripe.api_url", "stripe = { secret_key = 'a', webhook_secret = 'b', api_url = 'URL' }"),
        ("external.url", "external = { url = 'URL', secret = 'a' }"),
        (
            "sms.api_url",
            "sms = { account_sid = 'a', auth_token = 'b', from = 'c', api_url = 'URL' }",
        ),
        ("push.url", "push = { url = 'URL', secrets = [] }"),
        ("fraud.hook_url", "fraud.hook_url = 'URL'"),
        ("sinks.crm.webhook.url", "sinks.crm.webhook.url = 'URL'"),
    ] {
        let with = |url: &str| line.replace("URL", url);
        for url in ["http://peer.invalid/hidden", "HTTP://localhost.invalid", "http://192.0.2.1"] {
            let error = parse(&with(url)).unwrap_err().to_string();
            assert!(error.contains(&format!("edge.{key}")), "{error}");
            assert!(error.contains("edge.insecure_hosts") && !error.contains("hidden"), "{error}");
        }
        for url in
            ["https://peer.invalid", "http://localhost:1", "http://127.0.0.1", "http://[::1]"]
        {
            parse(&with(url)).unwrap();
        }
        let listed = |url| parse(&format!("insecure_hosts = ['Peer.invalid']\n{}", with(url)));
        listed("http://peer.invalid:8080").unwrap();
        listed("http://other.invalid").unwrap_err();
    }
}

#[test]
fn postgres_on_another_machine_is_verified() {
    let config = parse("insecure_hosts = ['listed.invalid']").unwrap();
    for (rest, is_verified) in [
        ("db.invalid/shop", true),
        ("db.invalid/shop?sslmode=prefer", true),
        ("db.invalid/shop?sslmode=require", true),
        ("db.invalid/shop?sslmode=verify-ca", true),
        ("localhost/shop?host=db.invalid", true),
        ("localhost/shop?hostaddr=192.0.2.1", true),
        ("db.invalid/shop?sslmode=disable", false),
        ("listed.invalid/shop", false),
        ("localhost/shop", false),
        ("[::1]/shop", false),
        ("%2Frun%2Fpostgresql/shop", false),
    ] {
        let mut url = Url::parse(&format!("postgres://{rest}")).unwrap();
        postgres_tls::require(&config, &mut url).unwrap();
        assert_eq!(url.as_str().ends_with("sslmode=verify-full"), is_verified, "{url}");
    }
}

#[test]
fn an_edge_beyond_loopback_serves_https_or_names_its_proxy() {
    let check =
        |line: &str| parse(&format!("listen = '0.0.0.0:80'\n{line}")).unwrap().check_listener();
    let error = check("").unwrap_err().to_string();
    assert!(error.contains("[edge.tls]") && error.contains("edge.http.trusted_proxies"), "{error}");
    check("tls = { cert_file = 'a', key_file = 'b' }").unwrap();
    check("http.trusted_proxies = ['192.0.2.1']").unwrap();
    parse("").unwrap().check_listener().unwrap();
}

#[test]
fn links_that_leave_the_machine_need_the_public_url() {
    const FOLDER: &str = "email = { from = 'a@example.com', directory = 'mail' }";
    for lines in [
        "email = { from = 'a@example.com', smtp_url = 'smtp://localhost' }",
        "sms = { account_sid = 'a', auth_token = 'b', from = 'c' }",
        "push = { url = 'https://push.invalid', secrets = [] }",
        "payments.provider = 'external'",
        &format!("{FOLDER}\nlisten = '0.0.0.0:80'"),
        &format!("{FOLDER}\nhttp.trusted_proxies = ['127.0.0.1']"),
    ] {
        let error = parse(lines).unwrap().check_public_url().unwrap_err().to_string();
        assert!(error.starts_with("edge.public_url"), "{lines}: {error}");
        let set = format!("public_url = 'https://shop.invalid'\n{lines}");
        parse(&set).unwrap().check_public_url().unwrap();
    }
    parse(FOLDER).unwrap().check_public_url().unwrap();
}
