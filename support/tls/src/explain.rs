//! Turns handshake errors into sentences that name the cause.

use std::io;

use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, Error};

/// `whose` is the determiner for the certificate that was checked, such as "the server's".
pub(crate) fn io_error(failure: &io::Error, whose: &str) -> String {
    match failure.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(inner) => error(inner, whose),
        None => failure.to_string(),
    }
}

pub(crate) fn error(error: &Error, whose: &str) -> String {
    match error {
        Error::InvalidCertificate(error) => format!("{whose} certificate {}", certificate(error)),
        Error::AlertReceived(alert) => rejection(*alert),
        Error::NoCertificatesPresented => "the client presented no certificate".into(),
        Error::InvalidMessage(_) => "the other side does not use TLS".into(),
        Error::PeerIncompatible(_) => format!("TLS 1.3 is required: {error}"),
        error => error.to_string(),
    }
}

fn certificate(error: &CertificateError) -> String {
    match error {
        CertificateError::ExpiredContext { not_after, .. } => {
            format!("expired at {}", time(*not_after))
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            format!("is not valid before {}; check the clocks", time(*not_before))
        }
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "is not signed by a trusted CA".into()
        }
        CertificateError::NotValidForNameContext { expected, .. } => {
            format!("is not valid for the host {}", expected.to_str())
        }
        error => format!("is invalid: {error}"),
    }
}

fn rejection(alert: AlertDescription) -> String {
    let why = match alert {
        AlertDescription::CertificateExpired => "it has expired or is not valid yet",
        AlertDescription::UnknownCA | AlertDescription::DecryptError => {
            "it is not signed by a trusted CA"
        }
        AlertDescription::CertificateRequired => return "a client certificate is required".into(),
        AlertDescription::BadCertificate | AlertDescription::UnsupportedCertificate => {
            "it is not valid for this host or purpose"
        }
        alert => return format!("the other side ended the handshake with the alert {alert:?}"),
    };
    format!("the other side rejected our certificate: {why}")
}

fn time(time: UnixTime) -> String {
    let seconds = i64::try_from(time.as_secs()).unwrap_or(i64::MAX);
    jiff::Timestamp::from_second(seconds).map_or_else(|_| seconds.to_string(), |at| at.to_string())
}
