//! The consumer groups of tenants: their share of a shard, and their end with the tenant.

use std::time::Duration;

use actors::feed::MAX_GROUPS;
use futures::future::{join_all, try_join_all};
use proto::ids::ShardId;
use proto::metadata::select_shards;
use proto::pb::{self, Code, Problem};
use tokio::time::timeout;
use tonic::Request;

use super::feed::{FeedService, unprefixed};
use super::forward::{Call, CallKind};
use crate::peers::Client;
use crate::security::{Access, scope};
use crate::share;

/// Consumer groups of one tenant on a shard.
const MAX_TENANT_GROUPS: usize = 32;

/// Time limit of each call that deletes a tenant's groups.
const DELETE_TIMEOUT: Duration = Duration::from_secs(3);

/// How long a shard has to count as one of [`Shards::Responding`].
const RESPONSE_WAIT: Duration = Duration::from_secs(1);

/// The shards on which a tenant's groups must be deleted.
#[derive(Clone, Copy)]
pub(super) enum Shards {
    All,
    Responding,
}

impl FeedService {
    /// Like [`Self::update`], within the groups of the caller's tenant.
    pub(super) async fn update_own(
        &self,
        mut request: pb::UpdateGroupRequest,
    ) -> Result<pb::UpdateGroupResponse, Problem> {
        let prefix = scope::group_prefix()?;
        if prefix.is_empty() || request.group.is_empty() {
            return self.update(request).await;
        }
        request.group.insert_str(0, &prefix);
        let may_create =
            matches!(request.action(), pb::GroupAction::Claim | pb::GroupAction::Reset);
        let updated = match may_create {
            true => self.update_within_share(&prefix, request).await?,
            false => self.update(request).await?,
        };
        let group = updated.group.and_then(|group| unprefixed(group, &prefix));
        Ok(pb::UpdateGroupResponse { group })
    }

    /// Only the shard's leader changes groups, so its locks make the count and the change atomic.
    async fn update_within_share(
        &self,
        prefix: &str,
        request: pb::UpdateGroupRequest,
    ) -> Result<pb::UpdateGroupResponse, Problem> {
        let shard = ShardId::new(request.shard);
        // An existing group needs this lock too: it may be deleted, and then created by this call.
        let mut locks = vec![self.group_locks.lock(format!("{shard}/{prefix}")).await];
        let names = self.group_names(shard).await?;
        if !names.contains(&request.group) {
            if names.iter().filter(|name| name.starts_with(prefix)).count() >= MAX_TENANT_GROUPS {
                let message = format!("a tenant can have {MAX_TENANT_GROUPS} consumer groups");
                return Err(Problem::new(Code::QuotaExceeded, message));
            }
            locks.push(self.group_locks.lock(shard.to_string()).await);
            if self.group_names(shard).await?.len() >= share::open_to_tenants(MAX_GROUPS) {
                let message = format!("shard {shard} has no room for further groups of tenants");
                return Err(Problem::new(Code::QuotaExceeded, message));
            }
        }
        // The command is applied even if the caller disconnects, so the locks must outlive the call.
        let service = self.clone();
        let update = tokio::spawn(async move {
            let _locks = locks;
            service.update(request).await
        });
        let stopped = |_| Problem::new(Code::UnknownOutcome, "the node stopped during the call");
        update.await.map_err(stopped)?
    }

    /// The stored names of all groups on the local replica.
    async fn group_names(&self, shard: ShardId) -> Result<Vec<String>, Problem> {
        let table = &self.node.shards;
        let info = table.readable(shard)?.handle.describe_feed().await;
        let info = info.map_err(|failure| table.read_problem(shard, failure))?;
        Ok(info.groups.into_iter().map(|group| group.name).collect())
    }

    /// Deletes the groups of `tenant`, unless it exists. The caller must have no tenant.
    pub(super) async fn delete_groups_of(
        &self,
        tenant: &str,
        access: &Access,
        shards: Shards,
    ) -> Result<(), Problem> {
        let mut deletions = Vec::new();
        for shard in self.node.shards.ids() {
            deletions.push(self.delete_groups_on(shard, tenant, access, shards));
        }
        join_all(deletions).await.into_iter().collect()
    }

    async fn delete_groups_on(
        &self,
        shard: ShardId,
        tenant: &str,
        access: &Access,
        shards: Shards,
    ) -> Result<(), Problem> {
        let listing = self.groups_of_leader(shard);
        let mut groups = match shards {
            Shards::All => listing.await?,
            Shards::Responding => match timeout(RESPONSE_WAIT, listing).await {
                Ok(Ok(groups)) => groups,
                Ok(Err(_)) | Err(_) => return Ok(()),
            },
        };
        let prefix = scope::group_prefix_of(tenant);
        groups.retain(|group| group.name.starts_with(&prefix));
        // Another attempt may have created the tenant during the listing, and these are its groups.
        if groups.is_empty() || access.has_tenant(tenant).await? {
            return Ok(());
        }
        let mut deletions = Vec::new();
        for group in groups {
            deletions.push(self.delete_group(shard, group.name));
        }
        try_join_all(deletions).await.map(drop)
    }

    async fn groups_of_leader(&self, shard: ShardId) -> Result<Vec<pb::GroupState>, Problem> {
        let call = Call::own(CallKind::Read, shard, DELETE_TIMEOUT, false);
        let local = |_| async move {
            let replica = self.node.shards.readable(shard)?;
            self.describe(vec![replica]).await
        };
        let remote = |to: Client, mut request: Request<pb::DescribeFeedRequest>| async move {
            select_shards(request.metadata_mut(), &[shard]);
            to.feed().describe_feed(request).await
        };
        let request = pb::DescribeFeedRequest::default();
        let feeds = self.forwarder.run(call, request, local, remote).await?.shards;
        let own = feeds.into_iter().find(|feed| feed.shard == shard.get());
        Ok(own.map(|feed| feed.groups).unwrap_or_default())
    }

    async fn delete_group(&self, shard: ShardId, group: String) -> Result<(), Problem> {
        let call = Call::own(CallKind::Command, shard, DELETE_TIMEOUT, false);
        let action = pb::GroupAction::Delete.into();
        let request =
            pb::UpdateGroupRequest { shard: shard.get(), group, action, ..Default::default() };
        let remote = |to: Client, request| async move { to.feed().update_group(request).await };
        self.forwarder.run(call, request, |body| self.update(body), remote).await.map(drop)
    }
}
