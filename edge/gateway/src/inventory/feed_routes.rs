//! Routes for the durable change feed and its consumer groups.

use std::time::Duration;

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Data, Json, NoBody, NoQuery, Path, Query};
use base::time::Time;
use base::validate;
use client_sdk::FeedStart;
use client_sdk::SHOP_GROUP_PREFIX;
use client_sdk::ids::{ShardId, Timestamp};
use client_sdk::pb::{self, GroupAction};
use identity::auth::Reader;
use identity::auth::api_keys::{ApiKey, Scope};
use identity::orgs::tenants;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::access::{Booker, Manager};
use super::changes::FeedChange;
use super::views::non_empty;
use crate::app::{App, Routes};

const DEFAULT_LEASE_MS: u32 = 30_000;
/// On each shard, which has room for 256 in all.
const MAX_ORG_GROUPS: usize = 8;

/// Held from counting an organisation's groups until its new group exists.
static NEW_GROUP: Mutex<()> = Mutex::const_new(());

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(describe_feed))
        .routes(routes!(read_feed))
        .routes(routes!(claim_shard))
        .routes(routes!(commit_offset))
        .routes(routes!(reset_group))
        .routes(routes!(delete_group))
}

fn shard_id(app: &App, shard: u32) -> Result<ShardId> {
    let exists = shard < app.cluster.client.shard_count();
    exists.then(|| ShardId::new(shard)).ok_or_else(|| Error::not_found("shard"))
}

/// An offset, a time, `oldest` or `end`.
#[derive(Deserialize, ToSchema)]
#[serde(untagged, expecting = "must be an offset, a time, oldest or end")]
enum FeedPosition {
    Offset(u64),
    Time(Time),
    Text(String),
}

fn cursor(field: &str, position: Option<FeedPosition>) -> Result<FeedStart> {
    let invalid = |_| Error::invalid(field, "must be an offset, a time, oldest or end");
    Ok(match position {
        None => FeedStart::Oldest,
        Some(FeedPosition::Offset(offset)) => FeedStart::Offset(offset),
        Some(FeedPosition::Time(time)) => {
            FeedStart::Time(Timestamp::from_unix_ms(Time::to_wire(Some(time))))
        }
        Some(FeedPosition::Text(text)) => match text.as_str() {
            "oldest" => FeedStart::Oldest,
            "end" => FeedStart::End,
            offset => FeedStart::Offset(offset.parse().map_err(invalid)?),
        },
    })
}

#[derive(Serialize, ToSchema)]
struct ShardFeed {
    shard: u32,
    first_offset: u64,
    end_offset: u64,
    bytes: u64,
    groups: Vec<Group>,
}

#[derive(Serialize, ToSchema)]
struct Group {
    name: String,
    /// The next change to deliver.
    offset: u64,
    epoch: u64,
    consumer: Option<String>,
    lease_until: Option<Time>,
    /// Only in the description of the feed.
    #[serde(skip_serializing_if = "Option::is_none")]
    lag: Option<u64>,
}

impl Group {
    /// `None` unless the group's name has the prefix, which is left out.
    fn new(group: &pb::GroupState, prefix: &str, end_offset: Option<u64>) -> Option<Self> {
        Some(Self {
            name: group.name.strip_prefix(prefix)?.to_owned(),
            offset: group.offset,
            epoch: group.epoch,
            consumer: non_empty(&group.consumer),
            lease_until: Time::from_wire(group.lease_until_ms),
            lag: end_offset.map(|end| group.lag(end)),
        })
    }
}

/// An organisation's groups are stored under the names that its tenant's would have.
fn group_prefix(key: &ApiKey) -> String {
    key.org().map(|org| format!("tenant.{}.", tenants::name(org))).unwrap_or_default()
}

/// List each shard's retained offsets and consumer groups
#[utoipa::path(get, path = "/api/v1/feed", security(("api_key" = ["read"])),
    responses((status = 200, body = Data<Vec<ShardFeed>>)))]
async fn describe_feed(
    State(app): State<App>,
    Reader(key): Reader,
) -> Result<Data<Vec<ShardFeed>>> {
    let prefix = group_prefix(&key);
    let shards = app.cluster.client.describe_feed().await?.into_iter().map(|feed| {
        let pb::ShardFeed { shard, first_offset, end_offset, bytes, groups } = feed;
        let groups = groups
            .iter()
            .filter(|group| !group.name.starts_with(SHOP_GROUP_PREFIX))
            .filter_map(|group| Group::new(group, &prefix, Some(end_offset)))
            .collect();
        ShardFeed { shard, first_offset, end_offset, bytes, groups }
    });
    Ok(Vec::from_iter(shards).into())
}

#[derive(Deserialize, IntoParams)]
struct FeedQuery {
    /// An offset, a time, `oldest` or `end`.
    #[param(value_type = Option<String>, default = "oldest")]
    start: Option<FeedPosition>,
    #[param(minimum = 1, maximum = 10_000, default = 1000)]
    limit: Option<u32>,
    /// How long to wait for a first change; shortened to half the request timeout.
    #[param(maximum = 30_000, default = 0)]
    wait_ms: Option<u32>,
}

#[derive(Serialize, ToSchema)]
struct FeedPage {
    changes: Vec<FeedChange>,
    next_offset: u64,
    end_offset: u64,
}

/// Read a shard's changes
#[utoipa::path(get, path = "/api/v1/feed/shards/{shard}", security(("api_key" = ["read"])),
    params(FeedQuery), responses((status = 200, body = Data<FeedPage>)))]
async fn read_feed(
    State(app): State<App>,
    Reader(key): Reader,
    Path(shard): Path<u32>,
    Query(query): Query<FeedQuery>,
) -> Result<Data<FeedPage>> {
    let limit = validate::number("limit", query.limit.unwrap_or(1000), 1..=10_000)?;
    let wait_ms = validate::number("wait_ms", query.wait_ms.unwrap_or(0), 0..=30_000)?;
    let wait = Duration::from_millis(wait_ms.into()).min(app.config.http.timeout() / 2);
    let id = shard_id(&app, shard)?;
    let start = cursor("start", query.start)?;
    let read = app.cluster.client.read_feed(id, start, limit, wait).await?;
    let prefix = key.trip_prefix();
    let own = read.changes.into_iter().filter(|record| record.trip_id.starts_with(&prefix));
    let changes = own.map(|record| FeedChange::new(shard, record)).collect();
    Ok(FeedPage { changes, next_offset: read.next_offset, end_offset: read.end_offset }.into())
}

#[derive(Deserialize)]
struct GroupPath {
    shard: u32,
    group: String,
}

impl GroupPath {
    fn request(self, action: GroupAction, at: FeedStart) -> pb::UpdateGroupRequest {
        let Self { shard, group } = self;
        let cursor = Some(at.into());
        pb::UpdateGroupRequest { shard, group, action: action.into(), cursor, ..Default::default() }
    }
}

async fn update(
    app: &App,
    key: &ApiKey,
    mut request: pb::UpdateGroupRequest,
) -> Result<Data<Group>> {
    let prefix = group_prefix(key);
    request.group.insert_str(0, &prefix);
    if request.group.starts_with(SHOP_GROUP_PREFIX) {
        let reason = format!("names that start with {SHOP_GROUP_PREFIX} are reserved");
        return Err(Error::invalid("group", reason));
    }
    if request.group.starts_with(super::SINK_GROUP_PREFIX) {
        key.require(Scope::Manage)?;
    }
    shard_id(app, request.shard)?;
    let is_limited =
        key.org().is_some() && matches!(request.action(), GroupAction::Claim | GroupAction::Reset);
    let _creating = if is_limited && adds_group(app, &prefix, &request).await? {
        let guard = NEW_GROUP.lock().await;
        adds_group(app, &prefix, &request).await?.then_some(guard)
    } else {
        None
    };
    let group = app.cluster.client.update_group(request).await?;
    let group = group.and_then(|group| Group::new(&group, &prefix, None));
    Ok(group.ok_or_else(|| Error::not_found("group"))?.into())
}

/// Whether the request's group is new. Fails if the organisation has no room for it.
async fn adds_group(app: &App, prefix: &str, request: &pb::UpdateGroupRequest) -> Result<bool> {
    let shards = app.cluster.client.describe_feed().await?;
    let groups = shards.iter().filter(|it| it.shard == request.shard).flat_map(|it| &it.groups);
    let own = Vec::from_iter(groups.filter(|group| group.name.starts_with(prefix)));
    let is_new = own.iter().all(|group| group.name != request.group);
    if is_new && own.len() >= MAX_ORG_GROUPS {
        let message = format!("an organisation can have {MAX_ORG_GROUPS} consumer groups");
        return Err(Code::from(pb::Code::QuotaExceeded).error(message));
    }
    Ok(is_new)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ClaimRequest {
    /// Unique per process.
    consumer: String,
    #[schema(maximum = 600_000, default = 30_000)]
    lease_ms: Option<u32>,
    /// Where a new group starts.
    start: Option<FeedPosition>,
}

/// Lease a shard to one consumer of a group
#[utoipa::path(post, path = "/api/v1/feed/shards/{shard}/groups/{group}/claim",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Group>)))]
async fn claim_shard(
    State(app): State<App>,
    Booker(key): Booker,
    Path(path): Path<GroupPath>,
    Json(body): Json<ClaimRequest>,
) -> Result<Data<Group>> {
    let request = pb::UpdateGroupRequest {
        consumer: body.consumer,
        lease_ms: body.lease_ms.unwrap_or(DEFAULT_LEASE_MS),
        ..path.request(GroupAction::Claim, cursor("start", body.start)?)
    };
    update(&app, &key, request).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct CommitRequest {
    consumer: String,
    /// From the claim.
    epoch: u64,
    /// The next change to deliver.
    offset: u64,
    /// Zero gives the lease up.
    #[schema(maximum = 600_000, default = 30_000)]
    lease_ms: Option<u32>,
}

/// Advance a group's offset and renew the lease
#[utoipa::path(post, path = "/api/v1/feed/shards/{shard}/groups/{group}/commit",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Group>)))]
async fn commit_offset(
    State(app): State<App>,
    Booker(key): Booker,
    Path(path): Path<GroupPath>,
    Json(body): Json<CommitRequest>,
) -> Result<Data<Group>> {
    let request = pb::UpdateGroupRequest {
        consumer: body.consumer,
        epoch: body.epoch,
        lease_ms: body.lease_ms.unwrap_or(DEFAULT_LEASE_MS),
        ..path.request(GroupAction::Commit, FeedStart::Offset(body.offset))
    };
    update(&app, &key, request).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ResetGroupRequest {
    to: FeedPosition,
}

/// Move a group's offset and revoke its lease
#[utoipa::path(post, path = "/api/v1/feed/shards/{shard}/groups/{group}/reset",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<Group>)))]
async fn reset_group(
    State(app): State<App>,
    Manager(key): Manager,
    Path(path): Path<GroupPath>,
    _: NoQuery,
    Json(body): Json<ResetGroupRequest>,
) -> Result<Data<Group>> {
    update(&app, &key, path.request(GroupAction::Reset, cursor("to", Some(body.to))?)).await
}

/// Delete a group on one shard
#[utoipa::path(delete, path = "/api/v1/feed/shards/{shard}/groups/{group}",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<Group>)))]
async fn delete_group(
    State(app): State<App>,
    Manager(key): Manager,
    Path(path): Path<GroupPath>,
    _: NoQuery,
    _: NoBody,
) -> Result<Data<Group>> {
    update(&app, &key, path.request(GroupAction::Delete, FeedStart::Oldest)).await
}
