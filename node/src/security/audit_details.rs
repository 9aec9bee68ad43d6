//! Summarises requests for the audit log. Each RPC whose option has `audit` needs a function of its
//! name here, or the crate does not compile.

use bytes::Bytes;
use proto::codec::read;
use proto::methods::Method;
use proto::pb::order_fault_request::Effect;
use proto::pb::{self, AuditLog, Problem};

use super::registry::is_token_id;

/// How the calls of an RPC are recorded.
#[derive(Clone, Copy)]
pub(super) struct Audited {
    pub(super) log: AuditLog,
    /// Decodes a request and summarises it.
    pub(super) describe: fn(Bytes) -> Result<String, Problem>,
}

macro_rules! lookup {
    ($($method:ident $log:ident $function:ident($request:ident);)*) => {
        /// `None` if the method is not audited.
        pub(super) fn of(method: Method) -> Option<Audited> {
            match method {
                $(Method::$method => Some(Audited {
                    log: AuditLog::$log,
                    describe: |mut bytes| {
                        let request: pb::$request = read(&mut bytes)?;
                        Ok($function(request))
                    },
                }),)*
                _ => None,
            }
        }
    };
}

proto::audited_methods!(lookup);

fn transfer_leader(request: pb::TransferLeaderRequest) -> String {
    format!("shard {} to node {}", request.shard, request.to_node)
}

fn update_trip(request: pb::UpdateTripRequest) -> String {
    let update = request.update.unwrap_or_default();
    let flags = [
        ("force", request.force),
        ("displace", request.displace),
        ("shorten rides", update.shorten_rides),
        ("block", update.block.is_some()),
        ("unblock", !update.unblock.is_empty()),
        ("other zones", !update.other_zones.is_empty()),
        ("suspend", !update.suspend.is_empty()),
        ("resume", !update.resume.is_empty()),
    ];
    with_flags(request.trip_id, flags)
}

fn cancel_trip(request: pb::CancelTripRequest) -> String {
    with_flags(request.trip_id, [("ran", request.ran), ("not departed", request.not_departed)])
}

fn displace_trip(request: pb::CancelTripRequest) -> String {
    cancel_trip(request)
}

fn delete_trip(request: pb::DeleteTripRequest) -> String {
    format!("{}, archive {}, force {}", request.trip_id, request.archive, request.force)
}

fn load_bookings(request: pb::LoadBookingsRequest) -> String {
    format!("{}, bookings {}", request.trip_id, request.bookings.len())
}

fn rebook(request: pb::RebookRequest) -> String {
    let pb::RebookRequest { trip_id, to_trip_ids, all, dry_run, hold_ids } = request;
    let summary = format!("{trip_id} to {}", to_trip_ids.join(" "));
    with_flags(
        summary,
        [("all", all), ("named bookings", !hold_ids.is_empty()), ("dry run", dry_run)],
    )
}

fn reopen(request: pb::ReopenRequest) -> String {
    let pb::ReopenRequest { history, force, dry_run } = request;
    format!("history {history}, force {force}, dry run {dry_run}")
}

fn restore_trip(request: pb::RestoreTripRequest) -> String {
    request.trip_id
}

fn expire_now(request: pb::ExpireNowRequest) -> String {
    request.trip_id
}

fn set_season(request: pb::SetSeasonRequest) -> String {
    let pb::Season { name, trip_ids } = request.season.unwrap_or_default();
    format!("{name}, trips {}", trip_ids.len())
}

fn add_season_trip(request: pb::AddSeasonTripRequest) -> String {
    format!("{}, trip {}", request.name, request.trip_id)
}

fn delete_season(request: pb::DeleteSeasonRequest) -> String {
    request.name
}

fn reserve_stop(request: pb::ReserveStopRequest) -> String {
    let ids = Vec::from_iter(request.nodes.iter().map(|node| node.node_id));
    format!("nodes {ids:?}, for {} ms", request.lease_ms)
}

fn release_stop(request: pb::ReleaseStopRequest) -> String {
    format!("nodes {:?}", request.node_ids)
}

fn add_member(request: pb::AddMemberRequest) -> String {
    request.member.map(|it| format!("node {} {}", it.node_id, it.peer)).unwrap_or_default()
}

fn update_member(request: pb::UpdateMemberRequest) -> String {
    let fields = [
        ("zone", request.zone),
        ("weight", text(request.weight)),
        ("draining", text(request.draining)),
    ];
    changes(format!("node {}", request.node_id), fields)
}

fn remove_member(request: pb::RemoveMemberRequest) -> String {
    let replacement = text(Some(request.replacement).filter(|&id| id > 0));
    changes(
        format!("node {}, force {}", request.node_id, request.force),
        [("replacement", replacement)],
    )
}

fn split_groups(request: pb::SplitGroupsRequest) -> String {
    format!("at shards {:?}", request.shards)
}

fn rebalance(request: pb::RebalanceRequest) -> String {
    let factor = ("replication factor", text(Some(request.replication_factor).filter(|&n| n > 0)));
    changes("all shards".into(), [("paused", text(request.paused)), factor])
}

fn export_shard(request: pb::ExportShardRequest) -> String {
    format!("shard {}", request.shard)
}

fn export_metadata(_: pb::ExportMetadataRequest) -> String {
    String::new()
}

fn take_cut(_: pb::TakeCutRequest) -> String {
    String::new()
}

fn order_fault(request: pb::OrderFaultRequest) -> String {
    let effect = match request.effect {
        Some(Effect::DelayAnswers(delay)) => format!("delay replies by {} ms", delay.ms),
        Some(Effect::LoseAnswers(_)) => "lose replies".into(),
        Some(Effect::RefuseOverloaded(_)) => "reply OVERLOADED".into(),
        Some(Effect::ChangeLeaders(_)) => "change leaders".into(),
        None => "no effect".into(),
    };
    let trip = request.scope.map(|scope| scope.trip_id).filter(|trip| !trip.is_empty());
    changes(effect, [("trip", trip)])
}

fn end_fault(request: pb::EndFaultRequest) -> String {
    format!("fault {}", request.fault_id)
}

fn create_token(request: pb::CreateTokenRequest) -> String {
    let tenant = Some(request.tenant).filter(|tenant| !tenant.is_empty());
    changes(request.name, [("tenant", tenant), ("roles", Some(request.roles.join(" ")))])
}

fn revoke_token(request: pb::RevokeTokenRequest) -> String {
    // The field may hold a secret by mistake.
    if is_token_id(&request.id) { request.id } else { "an invalid id".into() }
}

fn revoke_certificate(request: pb::RevokeCertificateRequest) -> String {
    request.certificate.map(|it| format!("{} {}", it.serial, it.name)).unwrap_or_default()
}

fn create_tenant(request: pb::CreateTenantRequest) -> String {
    let pb::Tenant { name, prefix, rate, max_trips, max_idempotency_records: records } =
        request.tenant.unwrap_or_default();
    format!("{name}, prefix {prefix}, rate {rate}, trips {max_trips}, records {records}")
}

fn update_tenant(request: pb::UpdateTenantRequest) -> String {
    let records = ("records", text(request.max_idempotency_records));
    changes(
        request.name,
        [("rate", text(request.rate)), ("trips", text(request.max_trips)), records],
    )
}

fn delete_tenant(request: pb::DeleteTenantRequest) -> String {
    request.name
}

/// Lists the settings that a request changes.
fn changes<const N: usize>(subject: String, fields: [(&str, Option<String>); N]) -> String {
    let set = fields.into_iter().filter_map(|(name, value)| Some(format!(", {name} {}", value?)));
    set.fold(subject, |text, field| text + &field)
}

/// Lists the flags that are set.
fn with_flags<const N: usize>(subject: String, flags: [(&str, bool); N]) -> String {
    let set = flags.into_iter().filter(|(_, is_set)| *is_set);
    set.fold(subject, |text, (name, _)| text + ", " + name)
}

fn text(value: Option<impl ToString>) -> Option<String> {
    value.map(|value| value.to_string())
}
