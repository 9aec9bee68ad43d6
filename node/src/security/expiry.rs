//! Lists the credentials of callers that expire next.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use proto::pb::{CredentialExpiry, Token};
use tls::clock::unix_ms;
use tls::{Certificate, HolderId, Role};

use super::access::Access;

/// How long an expired token is listed after a caller has sent it.
const REJECTION_TTL: Duration = Duration::from_mins(5);

/// A token that is created for at most this long is meant to expire soon.
const SHORT_LIFE_MS: u64 = 86_400_000;

/// Credentials in one status report.
const MAX_LISTED: usize = 100;

/// By token id, when a call was last rejected because that token had expired.
#[derive(Default)]
pub(super) struct ExpiredTokens(Mutex<BTreeMap<String, Instant>>);

impl ExpiredTokens {
    pub(super) fn rejected(&self, id: &str) {
        let mut all = self.0.lock();
        all.retain(|_, at| at.elapsed() < REJECTION_TTL);
        all.insert(id.to_owned(), Instant::now());
    }

    fn is_still_sent(&self, id: &str) -> bool {
        self.0.lock().get(id).is_some_and(|at| at.elapsed() < REJECTION_TTL)
    }
}

impl Access {
    /// The tokens and those of the `certificates` that are not revoked, earliest expiry first.
    pub(crate) fn expiries(&self, mut certificates: Vec<Certificate>) -> Vec<CredentialExpiry> {
        let directory = self.directory();
        let now_ms = unix_ms();
        let valid =
            || directory.tokens.values().map(|it| &it.token).filter(|it| it.revoked_at_ms == 0);
        let mut last_expiries = BTreeMap::new();
        for token in valid() {
            let last_ms = last_expiries.entry((&token.tenant, &token.name)).or_insert(0);
            *last_ms = token.expires_at_ms.max(*last_ms);
        }
        let expires_as_planned = |token: &Token| {
            let sells = token.roles.iter().any(|role| role == Role::Booking.name());
            let is_renewed = token.expires_at_ms < last_expiries[&(&token.tenant, &token.name)];
            token.expires_at_ms.saturating_sub(token.created_at_ms) <= SHORT_LIFE_MS
                && (is_renewed || !sells)
        };
        let tokens = valid().filter(|token| match token.expires_at_ms > now_ms {
            true => !expires_as_planned(token),
            false => self.expired_tokens.is_still_sent(&token.id),
        });
        let tokens = tokens.map(|token| CredentialExpiry {
            kind: "token".to_owned(),
            name: token.name.clone(),
            expires_at_ms: token.expires_at_ms,
        });
        certificates
            .retain(|it| !directory.revoked_holders.contains(&HolderId::of_serial(&it.serial)));
        let certificates = certificates.into_iter().map(|certificate| CredentialExpiry {
            kind: "certificate".to_owned(),
            name: certificate.name,
            expires_at_ms: u64::try_from(certificate.expires_at_s).unwrap_or(0) * 1_000,
        });
        let mut all = Vec::from_iter(tokens.chain(certificates));
        all.sort_by_key(|credential| credential.expires_at_ms);
        all.truncate(MAX_LISTED);
        all
    }
}
