//! The background task that refreshes a client's topology.

use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::time::timeout;

use super::Shared;
use crate::error::Error;
use crate::topology::member::Member;

/// Minimum time between refreshes, so that a burst of failures triggers only one.
const MIN_INTERVAL: Duration = Duration::from_millis(50);

/// How often a new client asks for its cluster's uid.
const UID_INTERVAL: Duration = Duration::from_millis(500);

/// After that many, the periodic refresh is left to learn it.
const MAX_UID_REQUESTS: u32 = 20;

/// Refreshes the topology periodically and on demand, until the last client is dropped.
pub async fn keep_fresh<N: Member>(shared: Weak<Shared<N>>) {
    loop {
        let Some(pause) = shared.upgrade().map(|shared| shared.options.topology_refresh) else {
            return;
        };
        tokio::time::sleep(MIN_INTERVAL).await;
        // Wake every second to check whether the client has been dropped.
        let asked = async {
            let mut waited = MIN_INTERVAL;
            while waited < pause {
                let Some(strong) = shared.upgrade() else { return };
                let refresh = &strong.topology.refresh;
                let step = Duration::from_secs(1);
                if refresh.is_polling() || timeout(step, refresh.requested()).await.is_ok() {
                    return;
                }
                waited += step;
            }
        };
        asked.await;
        let Some(shared) = shared.upgrade() else { return };
        // A silent node must not delay the next request to the others.
        tokio::spawn(async move {
            if let Err(error) = read(&shared).await {
                tracing::debug!(%error, "topology refresh failed");
            }
        });
    }
}

/// Refreshes the topology once. Fails if no node responds.
pub async fn read<N: Member>(shared: &Arc<Shared<N>>) -> Result<(), Error> {
    crate::topology::refresh::read(&shared.topology).await
}

/// Requests refreshes until the cluster's uid is known. A new cluster serves calls before it has
/// one, and until then the client cannot tell it from another cluster with the same id.
pub(crate) async fn learn_uid<N: Member>(shared: Weak<Shared<N>>) {
    for _ in 0..MAX_UID_REQUESTS {
        tokio::time::sleep(UID_INTERVAL).await;
        let Some(shared) = shared.upgrade() else { return };
        if shared.topology.has_uid() {
            return;
        }
        shared.topology.refresh.request();
    }
}
