//! `seatgrid certs revoke` and `seatgrid certs revoked`.

use std::path::Path;

use client_sdk::pb;
use serde::Serialize;
use tls::Certificate;

use crate::base::failure::Failure;
use crate::base::output::{Show, table, table_text};
use crate::base::value::unix_ms_text;
use crate::changes::metadata_change::{Change, Members, Wait};
use crate::context::Context;

/// `certificate` is a file or a serial number.
pub(crate) async fn revoke(
    context: &Context,
    certificate: &Path,
    wait: &Wait,
) -> Result<(), Failure> {
    let serial = certificate.to_str().filter(|text| hex::decode(text).is_ok());
    let record = match serial.filter(|_| !certificate.exists()) {
        Some(serial) => pb::RevokedCertificate { serial: serial.into(), ..Default::default() },
        None => read(certificate)?,
    };
    let client = context.client().await?.near_metadata_leader().await;
    let members = Members::read(context, &client).await?;
    let row = Row::from(client.revoke_certificate(record).await?);
    members.enforce(Change::RevokedCertificate { serial: &row.serial }, wait).await?;
    let message = format!(
        "revoked the certificate with the serial number {}, and its earlier and later renewals",
        row.serial
    );
    context.output.done(&message, &serde_json::json!(row))
}

fn read(path: &Path) -> Result<pb::RevokedCertificate, Failure> {
    let certificate = Certificate::read_all(path)?.swap_remove(0);
    if certificate.is_ca || certificate.node().is_some() {
        let failure = Failure::usage("only client certificates can be revoked");
        return Err(failure.hint("replace the CA instead; see `seatgrid certs rotate --help`"));
    }
    let expires_at_ms = u64::try_from(certificate.expires_at_s).unwrap_or(0) * 1_000;
    let Certificate { serial, name, .. } = certificate;
    Ok(pb::RevokedCertificate { serial, name, expires_at_ms, revoked_at_ms: 0 })
}

pub(crate) async fn list(context: &Context) -> Result<(), Failure> {
    let all = context.client().await?.revoked_certificates().await?;
    context.print(&Revoked { certificates: all.into_iter().map(Row::from).collect() })
}

#[derive(Serialize)]
struct Row {
    serial: String,
    name: String,
    revoked_at: String,
}

impl From<pb::RevokedCertificate> for Row {
    fn from(record: pb::RevokedCertificate) -> Self {
        let revoked_at = unix_ms_text(record.revoked_at_ms);
        Self { serial: record.serial, name: record.name, revoked_at }
    }
}

#[derive(Serialize)]
struct Revoked {
    certificates: Vec<Row>,
}

impl Show for Revoked {
    fn text(&self) -> String {
        let mut table = table(["SERIAL", "NAME", "REVOKED"]);
        for Row { serial, name, revoked_at } in &self.certificates {
            table.add_row([serial, name, revoked_at]);
        }
        table_text(&table)
    }
}
