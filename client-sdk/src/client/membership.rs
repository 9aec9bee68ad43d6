//! Members and rebalancing. Changes return the revision of the cluster map that contains them.

use proto::methods::Method;
use proto::pb;
use proto::pb::membership_client::MembershipClient;
use proto::pb::preview_membership_request::Change;

use crate::client::Client;
use crate::error::Error;

/// Calls a method that any node answers.
macro_rules! call {
    ($client:expr, $rpc:ident, $method:ident, $request:expr) => {
        $client.metadata_rpc(Method::$rpc, $request, |channel, request| async move {
            MembershipClient::new(channel).$method(request).await
        })
    };
}

impl Client {
    /// Lists the members with their state and load.
    pub async fn members(&self) -> Result<pb::ListMembersResponse, Error> {
        call!(self, ListMembers, list_members, pb::ListMembersRequest {}).await
    }

    /// Admits a node, which receives replicas once it has connected.
    pub async fn add_member(&self, member: pb::Member) -> Result<u64, Error> {
        let request = pb::AddMemberRequest { member: Some(member) };
        Ok(call!(self, AddMember, add_member, request).await?.revision)
    }

    /// Changes a member's zone or weight, or starts or ends its drain.
    pub async fn update_member(&self, request: pb::UpdateMemberRequest) -> Result<u64, Error> {
        Ok(call!(self, UpdateMember, update_member, request).await?.revision)
    }

    /// Starts to remove or replace a member. [`Client::rebalance_status`] shows the progress.
    pub async fn remove_member(&self, request: pb::RemoveMemberRequest) -> Result<u64, Error> {
        Ok(call!(self, RemoveMember, remove_member, request).await?.revision)
    }

    /// Returns the running and planned moves and leadership transfers.
    pub async fn rebalance_status(
        &self,
        request: pb::GetRebalanceRequest,
    ) -> Result<pb::GetRebalanceResponse, Error> {
        call!(self, GetRebalance, get_rebalance, request).await
    }

    /// Spreads the leaders now, pauses or resumes the rebalancer, or sets the replication factor.
    pub async fn rebalance(&self, request: pb::RebalanceRequest) -> Result<u64, Error> {
        Ok(call!(self, Rebalance, rebalance, request).await?.revision)
    }

    /// Starts splitting Raft groups, so that one begins with each of the shards.
    pub async fn split_groups(&self, request: pb::SplitGroupsRequest) -> Result<u64, Error> {
        Ok(call!(self, SplitGroups, split_groups, request).await?.revision)
    }

    /// Describes the redundancy that a change would remove.
    #[doc(hidden)]
    pub async fn preview_membership(&self, change: Change) -> Result<Vec<String>, Error> {
        let request = pb::PreviewMembershipRequest { change: Some(change) };
        Ok(call!(self, PreviewMembership, preview_membership, request).await?.warnings)
    }
}
