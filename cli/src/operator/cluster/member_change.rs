//! Changes a member, also across a leader change. Returns a revision that has the change.

use client_sdk::pb::preview_membership_request::Change;
use client_sdk::pb::{self, MemberState};
use client_sdk::{Client, Error};

use crate::changes::unknown_outcome::send_until_found;
use crate::context::Context;

/// Says which redundancy a change would remove, before it is made.
pub(crate) async fn warn_of_losses(
    context: &Context,
    client: &Client,
    change: Change,
) -> Result<(), Error> {
    match client.preview_membership(change).await {
        Ok(warnings) => warnings.iter().for_each(|warning| context.output.warn(warning)),
        // The timeout has passed, and the change must not be made without its warning.
        Err(error) if error.is_retryable() => return Err(error),
        // Only the change itself decides whether it is refused, because a preview may be stale.
        Err(_) => {}
    }
    Ok(())
}

pub(crate) async fn add(context: &Context, client: &Client, new: pb::Member) -> Result<u64, Error> {
    let request = pb::AddMemberRequest { member: Some(new.clone()) };
    warn_of_losses(context, client, Change::Add(request)).await?;
    let is_added = |member: &pb::Member| {
        let has_zone = new.zone.is_empty() || member.zone == new.zone;
        let has_weight = new.weight == 0 || member.weight == new.weight;
        member.state() != MemberState::Removed && has_zone && has_weight
    };
    let find = || revision_with(client, new.node_id, is_added);
    send_until_found(context, || client.add_member(new.clone()), find).await
}

pub(crate) async fn update(
    context: &Context,
    client: &Client,
    request: pb::UpdateMemberRequest,
) -> Result<u64, Error> {
    warn_of_losses(context, client, Change::Update(request.clone())).await?;
    let is_updated = |member: &pb::Member| {
        let is_draining = matches!(member.state(), MemberState::Draining | MemberState::Leaving);
        member.state() != MemberState::Removed
            && request.zone.as_ref().is_none_or(|zone| *zone == member.zone)
            && request.weight.is_none_or(|weight| weight == member.weight)
            && request.draining.is_none_or(|draining| draining == is_draining)
    };
    let find = || revision_with(client, request.node_id, is_updated);
    send_until_found(context, || client.update_member(request.clone()), find).await
}

pub(crate) async fn remove(
    context: &Context,
    client: &Client,
    request: pb::RemoveMemberRequest,
) -> Result<u64, Error> {
    warn_of_losses(context, client, Change::Remove(request)).await?;
    let is_removed = |member: &pb::Member| match member.state() {
        MemberState::Removed => true,
        MemberState::Leaving => {
            member.replaced_by == request.replacement && member.forced == request.force
        }
        _ => false,
    };
    let find = || revision_with(client, request.node_id, is_removed);
    send_until_found(context, || client.remove_member(request), find).await
}

/// The present revision, if the member `id` has the change in it.
async fn revision_with(
    client: &Client,
    id: u64,
    has_change: impl Fn(&pb::Member) -> bool,
) -> Result<Option<u64>, Error> {
    let listed = client.members().await?;
    let mut members = listed.members.iter().filter_map(|status| status.member.as_ref());
    let is_changed = members.any(|member| member.node_id == id && has_change(member));
    if is_changed { Ok(Some(listed.revision)) } else { Ok(None) }
}
