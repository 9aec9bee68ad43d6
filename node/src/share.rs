//! Divides what tenants share, so that one tenant cannot use it up.
//!
//! A tenant may have a quarter of a capacity. The last eighth is for callers without a tenant.
//!
//! Example: of 1,024 slots, tenant `a` gets at most 256. Once 896 are in use, no tenant gets
//! another one, and an operator still does.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// How much of `capacity` one tenant may have.
pub(crate) const fn of_one_tenant(capacity: usize) -> usize {
    capacity / 4
}

/// Up to how much of `capacity` may be in use after a tenant has taken some.
pub(crate) const fn open_to_tenants(capacity: usize) -> usize {
    capacity - capacity / 8
}

/// Counts who uses a resource of this node. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Pool(Arc<Mutex<Used>>);

#[derive(Default)]
struct Used {
    total: usize,
    /// Only the tenants that have some.
    by_tenant: HashMap<String, usize>,
}

/// A part of a [`Pool`], which is returned on drop.
pub(crate) struct Taken {
    pool: Pool,
    tenant: Option<String>,
    amount: usize,
}

impl Pool {
    /// `None` if the pool is full, or `tenant` has no room in it.
    pub(crate) fn take(
        &self,
        capacity: usize,
        tenant: Option<String>,
        amount: usize,
    ) -> Option<Taken> {
        let mut taken = Taken { pool: self.clone(), tenant, amount: 0 };
        taken.resize(capacity, amount).then_some(taken)
    }

    pub(crate) fn used(&self) -> usize {
        self.0.lock().total
    }
}

impl Used {
    /// Replaces a part of size `old` with one of size `new`, if that is smaller or has room.
    fn replace(&mut self, capacity: usize, tenant: Option<&str>, old: usize, new: usize) -> bool {
        let total = self.total - old + new;
        let grows = new > old;
        if grows && total > capacity {
            return false;
        }
        if let Some(tenant) = tenant {
            let others = self.by_tenant.get(tenant).copied().unwrap_or(0) - old;
            // A single request that is larger than the share would otherwise never run.
            let exceeds_share = others > 0 && others + new > of_one_tenant(capacity);
            if grows && (exceeds_share || total > open_to_tenants(capacity)) {
                return false;
            }
            match others + new {
                0 => self.by_tenant.remove(tenant),
                own => self.by_tenant.insert(tenant.to_owned(), own),
            };
        }
        self.total = total;
        true
    }
}

impl Taken {
    pub(crate) fn amount(&self) -> usize {
        self.amount
    }

    pub(crate) fn is_from(&self, pool: &Pool) -> bool {
        Arc::ptr_eq(&self.pool.0, &pool.0)
    }

    /// Returns false, and changes nothing, if a larger amount has no room.
    pub(crate) fn resize(&mut self, capacity: usize, amount: usize) -> bool {
        let fits =
            self.pool.0.lock().replace(capacity, self.tenant.as_deref(), self.amount, amount);
        if fits {
            self.amount = amount;
        }
        fits
    }
}

impl Drop for Taken {
    fn drop(&mut self) {
        self.resize(0, 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_gets_a_quarter_and_operators_get_the_last_eighth() {
        let pool = Pool::default();
        let take_all = |tenant: Option<&str>| {
            Vec::from_iter(std::iter::from_fn(|| pool.take(64, tenant.map(str::to_owned), 1)))
        };
        let taken = [Some("a"), Some("b"), Some("c"), Some("d"), Some("e"), None].map(take_all);
        assert_eq!(taken.each_ref().map(Vec::len), [16, 16, 16, 8, 0, 8]);
        drop(taken);
        assert_eq!(take_all(None).len(), 64);

        let large = pool.take(64, Some("a".into()), 20);
        assert!(large.is_some() && take_all(Some("a")).is_empty());
    }
}
