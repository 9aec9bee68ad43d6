//! Remembers when tenants were deleted, so that their certificates stay rejected.
//!
//! A certificate names only its tenant. It is rejected if it was issued before the last deletion of
//! that name. The list of deletions has a limit, which never makes a certificate valid again:
//!
//! - A name stays listed while a tenant has it.
//! - When another name leaves the list, its time counts for every new tenant that is not listed.
//!
//! Example: `a` is deleted on 1 May, and later leaves the list. A new tenant `a` then accepts no
//! certificate from before 1 May. Neither does a new tenant `b`.

use prost::Message as _;

use super::directory::{DELETED_TENANTS, DeletedTenant, Directory};
use crate::metadata::Transaction;

/// Listed names that no tenant has.
const MAX_FREE_NAMES: usize = 2_000;

/// Stands for all names that have left the list. No tenant can have this name.
const UNLISTED: &str = "*";

/// Adds the deletion of a tenant to a transaction.
pub(super) fn record(
    directory: &Directory,
    mut transaction: Transaction,
    name: &str,
    at_ms: u64,
) -> Transaction {
    let listed = &directory.deleted_tenants;
    // A listed time never goes back, even if this node's clock is behind.
    let listed_ms = |name: &str| listed.get(name).map_or(0, |deleted| deleted.at_ms);
    let is_free = |name: &str| name != UNLISTED && !directory.tenants.contains_key(name);
    let free = listed.iter().filter(|(name, _)| is_free(name));
    if free.clone().count() >= MAX_FREE_NAMES
        && let Some((oldest, deleted)) = free.min_by_key(|(_, deleted)| deleted.at_ms)
    {
        transaction = transaction.delete(key(oldest));
        transaction = put(transaction, UNLISTED, deleted.at_ms.max(listed_ms(UNLISTED)));
    }
    put(transaction, name, at_ms.max(listed_ms(name)))
}

/// Whether any name has left the list.
pub(super) fn has_overflowed(directory: &Directory) -> bool {
    directory.deleted_tenants.contains_key(UNLISTED)
}

/// Lists the name of a new tenant, if an earlier deletion of that name may have left the list.
pub(super) fn inherit(directory: &Directory, transaction: Transaction, name: &str) -> Transaction {
    let listed = &directory.deleted_tenants;
    match listed.get(UNLISTED) {
        Some(unlisted) if !listed.contains_key(name) => put(transaction, name, unlisted.at_ms),
        _ => transaction,
    }
}

fn put(transaction: Transaction, name: &str, at_ms: u64) -> Transaction {
    transaction.put(key(name), DeletedTenant { at_ms }.encode_to_vec().into())
}

fn key(name: &str) -> String {
    format!("{DELETED_TENANTS}{name}")
}

#[cfg(test)]
mod tests {
    use proto::pb;

    use super::*;
    use crate::metadata::{Command, State};
    use crate::security::directory::TENANTS;

    const DAY_MS: u64 = 86_400_000;

    #[derive(Default)]
    struct Rig(State);

    impl Rig {
        fn directory(&self) -> Directory {
            Directory::default().updated(&self.0)
        }

        fn commit(&mut self, transaction: Transaction) {
            self.0.apply(rand::random(), Command::Transact(transaction)).unwrap();
        }

        fn create(&mut self, name: &str) {
            let tenant = pb::Tenant::default().encode_to_vec().into();
            let transaction = Transaction::default().put(format!("{TENANTS}{name}"), tenant);
            self.commit(inherit(&self.directory(), transaction, name));
        }

        fn delete(&mut self, name: &str, day: u64) {
            let transaction = Transaction::default().delete(format!("{TENANTS}{name}"));
            self.commit(record(&self.directory(), transaction, name, day * DAY_MS));
        }

        fn rejects(&self, name: &str, issued_on_day: u64) -> bool {
            issued_on_day * DAY_MS < self.directory().valid_certificates_from_ms(name)
        }
    }

    #[test]
    fn a_full_list_makes_no_old_certificate_valid_and_keeps_those_of_existing_tenants() {
        let mut rig = Rig::default();
        for name in ["never-deleted", "reused", "dropped"] {
            rig.create(name);
        }
        rig.delete("reused", 10);
        rig.create("reused");
        rig.delete("dropped", 20);
        let others = (1..MAX_FREE_NAMES).map(|number| format!("t{number}"));
        rig.commit(others.fold(Transaction::default(), |all, name| put(all, &name, 30 * DAY_MS)));
        assert!(!has_overflowed(&rig.directory()));

        rig.create("last");
        rig.delete("last", 40);
        assert!(has_overflowed(&rig.directory()));
        let listed = rig.directory().deleted_tenants;
        assert!(!listed.contains_key("dropped"));
        assert_eq!(listed.len(), MAX_FREE_NAMES + ["reused", UNLISTED].len());

        rig.create("dropped");
        assert_eq!([rig.rejects("dropped", 19), rig.rejects("dropped", 21)], [true, false]);
        assert_eq!([rig.rejects("reused", 9), rig.rejects("reused", 11)], [true, false]);
        assert!(!rig.rejects("never-deleted", 1));

        // A listed name keeps its own, later time.
        rig.create("last");
        assert!(rig.rejects("last", 39));
        rig.delete("last", 5);
        assert!(rig.rejects("last", 39), "a clock that is behind has lowered the time");
    }
}
