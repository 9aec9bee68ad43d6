//! How much of the metadata group the seasons may use, in all and for one tenant.

use bytes::Bytes;
use proto::pb::{Code, Problem};

use crate::metadata::State;
use crate::share;

/// Precedes the name of a season to form its key.
pub(crate) const KEY_PREFIX: &str = "season/";

/// The limit of a cluster. Tokens and tenants share the space.
const MAX: Size = Size { seasons: 4_096, bytes: 2 << 20 };

#[derive(Clone, Copy)]
struct Size {
    seasons: usize,
    bytes: usize,
}

impl Size {
    /// The size of the seasons whose keys start with `prefix`, once `key` has `value`.
    fn after(state: &State, prefix: &str, key: &str, value: &Bytes) -> Self {
        let all = state.scan(prefix).filter(|(other, _)| *other != key).chain([(key, value)]);
        let sizes = Vec::from_iter(all.map(|(key, value)| key.len() + value.len()));
        Self { seasons: sizes.len(), bytes: sizes.iter().sum() }
    }

    fn map(self, part: fn(usize) -> usize) -> Self {
        Self { seasons: part(self.seasons), bytes: part(self.bytes) }
    }

    fn is_within(self, limit: Self) -> bool {
        self.seasons <= limit.seasons && self.bytes <= limit.bytes
    }
}

pub(super) fn check_room(state: &State, key: &str, value: &Bytes) -> Result<(), Problem> {
    if Size::after(state, KEY_PREFIX, key, value).is_within(MAX) {
        return Ok(());
    }
    let Size { seasons, bytes } = MAX;
    let why = format!(
        "a cluster has at most {seasons} seasons of {bytes} bytes in all; delete past seasons"
    );
    Err(Problem::new(Code::TooLarge, why))
}

/// Checks the write of a tenant, whose seasons have the keys that start with `own_prefix`.
pub(super) fn check_share(
    state: &State,
    own_prefix: &str,
    key: &str,
    value: &Bytes,
) -> Result<(), Problem> {
    // A tenant that is already beyond its share can still correct its seasons.
    let grows = state.get(key).is_none_or(|old| value.len() > old.len());
    if !grows {
        return Ok(());
    }
    let own_limit = MAX.map(share::of_one_tenant);
    if !Size::after(state, own_prefix, key, value).is_within(own_limit) {
        let Size { seasons, bytes } = own_limit;
        let why = format!(
            "a tenant has at most {seasons} seasons of {bytes} bytes in all; delete past seasons"
        );
        return Err(Problem::new(Code::QuotaExceeded, why));
    }
    if !Size::after(state, KEY_PREFIX, key, value).is_within(MAX.map(share::open_to_tenants)) {
        let why = "the cluster has no room for further seasons of tenants; delete past seasons";
        return Err(Problem::new(Code::QuotaExceeded, why));
    }
    Ok(())
}
