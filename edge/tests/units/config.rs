//! The `[edge]` section and its environment overrides.

use base::config::Config;

#[test]
fn the_environment_overrides_the_file() {
    let file = "\u{feff}[edge.sms]\r\naccount_sid = 'a'\r\nauth_token = 'hidden'\r\nfrom = 'x'";
    let env = [("SMS__FROM", "+15550100"), ("ENDPOINTS", "a, b"), ("SAGA__MAX_RETRIES", "7")];
    let env = env.map(|(key, value)| (format!("SEATGRID_EDGE__{key}"), value.to_owned()));
    let config = Config::parse(file, env).unwrap();
    assert!(!format!("{config:?}").contains("hidden"));
    assert_eq!(config.sms.unwrap().from, "+15550100");
    assert_eq!(config.endpoints, ["a", "b"]);
    assert_eq!(config.saga.max_retries, 7);
}

#[test]
fn errors_name_the_key() {
    for (line, key) in [
        ("lisen = 'x'", "lisen"),
        ("time_zone = 'Mars'", "time_zone"),
        ("public_url = 'shop.example'", "public_url"),
        ("external = { url = 'adapter', secret = 's' }", "external.url"),
        ("http.timeout_ms = 0", "timeout_ms"),
    ] {
        let error = Config::parse(&format!("[edge]\n{line}"), []).unwrap_err().to_string();
        assert!(error.contains(key), "{error}");
    }
}

#[test]
fn errors_name_the_line_and_never_a_secret() {
    const SECRET: &str = "9f86d081884c7d659a2feaa0c55ad015";
    const DIGITS: &str = "98608188476592055015340822156150081234";
    for (lines, line, key) in [
        ("[edge.encryption]\nkeys = 'SECRET'", 2, "edge.encryption.keys"),
        ("[edge.encryption]\nkeys = 'SECRET, expected SECRET'", 2, "edge.encryption.keys"),
        ("[edge.encryption]\nkeys = [\n  SECRET,\n]", 3, "edge.encryption.keys"),
        ("[edge.encryption]\nkeys = [['SECRET']]", 2, "edge.encryption.keys"),
        ("[edge.encryption]\nkey = ['SECRET']", 2, "`key`"),
        ("[edge.encryption]\nkeys = []\nkeys = ['SECRET']", 3, "`keys`"),
        ("[edge.encryption]\nkeys = []\nSECRET==", 3, ""),
        ("[edge.http]\nmetrics_token = SECRET", 2, "edge.http.metrics_token"),
        ("[edge.http]\nmetrics_token = \"SECRET\n", 2, "edge.http.metrics_token"),
        ("[edge.http]\nmetrics_token = \"\\qSECRET\"", 2, "edge.http.metrics_token"),
        ("[edge.http]\r\nmetrics_token = DIGITS\r\n", 2, "edge.http.metrics_token"),
        ("\u{feff}[edge.http]\n\ntimeout_ms = 'SECRET'", 3, "edge.http.timeout_ms"),
        ("[edge]\nstripe = 'SECRET'", 2, "edge.stripe"),
        ("[edge.stripe]\nsecret_key = 'SECRET'", 1, "edge.stripe.webhook_secret"),
        ("[edge.payments]\nprovider = 'SECRET'", 2, "edge.payments.provider"),
        ("[edge]\n\nexternal = { url = 'SECRET', secret = 'SECRET' }", 3, "edge.external.url"),
    ] {
        let file = lines.replace("SECRET", SECRET).replace("DIGITS", DIGITS);
        let error = Config::parse(&file, []).unwrap_err().to_string();
        assert!(error.starts_with(&format!("line {line}: ")), "{lines}: {error}");
        assert!(error.contains(key), "{lines}: {error}");
        assert!(!error.contains(&SECRET[..8]) && !error.contains(&DIGITS[..8]), "{error}");
    }

    let name = "SEATGRID_EDGE__HTTP__TIMEOUT_MS";
    let env = [(name.to_owned(), SECRET.to_owned())];
    let error = Config::parse("[edge.http]\ntimeout_ms = 5", env).unwrap_err().to_string();
    assert!(error.starts_with(name) && !error.contains(SECRET), "{error}");
}
