//! What each role may do, and what each RPC needs. Commands take their permission from
//! [`proto::commands`]. An RPC that is listed in neither place is denied.

use std::ops::BitOr;

use bytes::Bytes;
use proto::codec::read;
use proto::commands::{Access, CommandKind};
use proto::pb::{self, AuditLog, Problem};
use tls::Role;

/// A set of permissions. A rule is met by any one of its set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Permissions(u16);

/// Find the nodes and their services.
pub(super) const DISCOVER: Permissions = Permissions(1);
/// Read trips, holds and changes.
pub(super) const READ: Permissions = Permissions(1 << 1);
/// Change consumer groups.
const CONSUME: Permissions = Permissions(1 << 2);
const BOOK: Permissions = Permissions(1 << 3);
const MANAGE: Permissions = Permissions(1 << 4);
/// Read the state of the cluster.
pub(super) const MONITOR: Permissions = Permissions(1 << 5);
const OPERATE: Permissions = Permissions(1 << 6);
const CHAOS: Permissions = Permissions(1 << 7);
/// No role has it.
const NODE: Permissions = Permissions(1 << 8);

impl BitOr for Permissions {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl Permissions {
    pub(super) const ALL: Self = Self(u16::MAX);
    const NONE: Self = Self(0);

    fn of_role(role: Role) -> Self {
        match role {
            Role::Booking => DISCOVER | READ | CONSUME | BOOK,
            Role::ReadOnly => DISCOVER | READ | MONITOR,
            Role::InventoryAdmin => DISCOVER | READ | CONSUME | MANAGE,
            Role::Ops => DISCOVER | READ | CONSUME | MONITOR | OPERATE,
            Role::Chaos => DISCOVER | CHAOS,
            _ => Self::NONE,
        }
    }

    /// A tenant never has a permission that concerns the whole cluster.
    pub(super) fn of(roles: &[String], is_tenant: bool) -> Self {
        let roles = roles.iter().filter_map(|name| name.parse::<Role>().ok());
        let roles = roles.filter(|role| !(is_tenant && role.is_cluster_wide()));
        let all = roles.map(Self::of_role).fold(Self::NONE, BitOr::bitor);
        if is_tenant { Self(all.0 & !MONITOR.0) } else { all }
    }

    pub(super) fn meet(self, needed: Self) -> bool {
        self.0 & needed.0 != 0
    }

    /// Says which credentials meet this rule.
    pub(super) fn requirement(self) -> String {
        if self == NODE {
            return "a node certificate".to_owned();
        }
        let roles = Role::ALL.iter().filter(|&&role| Self::of_role(role).meet(self));
        let roles = Vec::from_iter(roles.map(|role| role.name())).join(" or ");
        let scope = if self.meet(MONITOR | OPERATE | CHAOS) { ", without a tenant" } else { "" };
        format!("the role {roles}{scope}")
    }

    /// What a single command needs. The commands of a batch are checked one by one.
    pub(super) fn for_command(kind: CommandKind) -> Self {
        match kind.access() {
            Access::Read => READ,
            Access::Book => BOOK,
            Access::Manage => MANAGE,
            Access::Operate => OPERATE,
            Access::Chaos => CHAOS,
            Access::PerPart | Access::Internal => Self::NONE,
        }
    }
}

/// Decodes a request and summarises it for the audit log.
type Describe = fn(Bytes) -> Result<String, Problem>;

/// How the calls of an RPC are recorded.
#[derive(Clone, Copy)]
pub(super) struct Audited {
    pub(super) log: AuditLog,
    pub(super) describe: Describe,
}

#[derive(Clone, Copy)]
pub(super) struct Rule {
    /// `None` if the RPC needs no credential.
    pub(super) needs: Option<Permissions>,
    /// The response is a stream, which ends when the credential does.
    pub(super) streams: bool,
    pub(super) audit: Option<Audited>,
}

impl Rule {
    const PUBLIC: Self = Self { needs: None, streams: false, audit: None };

    fn stream(self) -> Self {
        Self { streams: true, ..self }
    }

    /// Whether the call counts towards a tenant's rate when it arrives. Commands count when they
    /// run, but one that is audited must not write to the log unthrottled.
    pub(super) fn is_charged(self) -> bool {
        self.audit.is_some() || self.needs.is_some_and(|needs| needs.meet(READ | CONSUME))
    }
}

fn needs(permissions: Permissions) -> Rule {
    Rule { needs: Some(permissions), ..Rule::PUBLIC }
}

/// A rule for an RPC that goes to the audit log.
macro_rules! audited {
    ($needs:expr, $log:ident, |$request:tt: $message:ident| $detail:expr) => {{
        let describe: Describe = |mut bytes| {
            let $request: pb::$message = read(&mut bytes)?;
            Ok($detail)
        };
        Rule { audit: Some(Audited { log: AuditLog::$log, describe }), ..needs($needs) }
    }};
}

/// Whether the RPC needs a credential even without `[auth]`. Otherwise a token that was created
/// anonymously would outlive the change to a secure configuration.
pub(super) fn is_always_checked(path: &str) -> bool {
    path.strip_prefix("/seatgrid.v1.Security/").is_some_and(|method| method != "GetUsage")
}

/// The rule of the RPC at `path`.
pub(super) fn of(path: &str) -> Option<Rule> {
    let (service, method) = path.strip_prefix('/')?.split_once('/')?;
    let service = service.strip_prefix("seatgrid.v1.").unwrap_or(service);
    if let Some(kind) = CommandKind::of_rpc(service, method) {
        return Some(command(kind));
    }
    Some(match (service, method) {
        ("grpc.health.v1.Health", "Check" | "Watch") => Rule::PUBLIC,
        (
            "grpc.reflection.v1.ServerReflection" | "grpc.reflection.v1alpha.ServerReflection",
            "ServerReflectionInfo",
        ) => needs(DISCOVER).stream(),

        ("Inventory", "OpenTripStream") => command(CommandKind::OpenTrip),
        ("Inventory", "Pipeline") => needs(BOOK | MANAGE).stream(),
        ("Inventory", "GetTrip" | "ListTrips" | "ExplainSeat" | "MapNames") => needs(READ),
        ("Inventory", "Enquire") => needs(READ),
        ("Changes", "Watch") => needs(READ).stream(),
        ("Feed", "ReadFeed" | "DescribeFeed") => needs(READ),
        ("Feed", "UpdateGroup") => needs(CONSUME),

        ("Management", "ListHolds" | "ListBlocks") => needs(READ),
        ("Management", "PreviewUpdate") => needs(MANAGE),
        ("Waitlist", "GetWaitlistEntry" | "ListWaitlist") => needs(READ),

        ("Cluster", "GetTopology") => needs(DISCOVER),
        ("Cluster", "GetStatus" | "GetAudit") | ("Monitoring", "GetActivity") => needs(MONITOR),
        ("Cluster", "SnapshotNow" | "StartAudit") | ("Scrubber", "StartScrub") => needs(OPERATE),
        ("Cluster", "TransferLeader") => audited!(OPERATE, Cluster, |r: TransferLeaderRequest| {
            format!("shard {} to node {}", r.shard, r.to_node)
        }),

        ("TripRestore", "ExportTrip" | "ExportTripChanges") => needs(OPERATE),

        ("Bundles", "HoldBundle" | "ExtendBundle" | "BeginBundlePayment") => needs(BOOK),
        ("Bundles", "ConfirmBundle" | "ReleaseBundle" | "CancelBundle") => needs(BOOK),
        ("Bundles", "GetBundle") => needs(READ),
        ("Parts", "RunPart" | "GetAvailability" | "AwaitMetadata" | "StepCut") => needs(NODE),
        ("Parts", "ListTickets") => needs(NODE),

        // A node forwards `AwaitExpiry` as the caller of `AdvanceClock`.
        ("TestClock", "AdvanceClock" | "AwaitExpiry") => needs(OPERATE | CHAOS),

        ("Seasons", method) => seasons(method)?,
        ("Membership", method) => membership(method)?,
        ("Backup", method) => backup(method)?,
        ("Faults", method) => faults(method)?,
        ("Security", method) => security(method)?,
        _ => return None,
    })
}

fn command(kind: CommandKind) -> Rule {
    let needed = Permissions::for_command(kind);
    match kind {
        CommandKind::Batch => needs(BOOK | MANAGE),
        CommandKind::UpdateTrip => audited!(needed, Trips, |r: UpdateTripRequest| r.trip_id),
        CommandKind::CancelTrip => audited!(needed, Trips, |r: CancelTripRequest| r.trip_id),
        CommandKind::DeleteTrip => audited!(needed, Trips, |r: DeleteTripRequest| {
            format!("{}, archive {}, force {}", r.trip_id, r.archive, r.force)
        }),
        CommandKind::RestoreTrip => audited!(needed, Trips, |r: RestoreTripRequest| r.trip_id),
        CommandKind::ExpireNow => audited!(needed, Cluster, |r: ExpireNowRequest| r.trip_id),
        _ => needs(needed),
    }
}

/// Lists the settings that a request changes.
fn changes<const N: usize>(subject: String, fields: [(&str, Option<String>); N]) -> String {
    let set = fields.into_iter().filter_map(|(name, value)| Some(format!(", {name} {}", value?)));
    set.fold(subject, |text, field| text + &field)
}

fn text(value: Option<impl ToString>) -> Option<String> {
    value.map(|value| value.to_string())
}

fn seasons(method: &str) -> Option<Rule> {
    Some(match method {
        "ListSeasons" | "GetSeason" => needs(READ),
        "HoldSeason" => needs(BOOK),
        "SetSeason" => audited!(MANAGE, Trips, |r: SetSeasonRequest| {
            let pb::Season { name, trip_ids } = r.season.unwrap_or_default();
            format!("{name}, trips {}", trip_ids.len())
        }),
        "AddSeasonTrip" => audited!(MANAGE, Trips, |r: AddSeasonTripRequest| {
            format!("{}, trip {}", r.name, r.trip_id)
        }),
        "DeleteSeason" => audited!(MANAGE, Trips, |r: DeleteSeasonRequest| r.name),
        _ => return None,
    })
}

fn membership(method: &str) -> Option<Rule> {
    Some(match method {
        "ListMembers" | "GetRebalance" | "PreviewMembership" => needs(MONITOR),
        "ReserveStop" => audited!(OPERATE, Cluster, |r: ReserveStopRequest| {
            let ids = Vec::from_iter(r.nodes.iter().map(|node| node.node_id));
            format!("nodes {ids:?}, for {} ms", r.lease_ms)
        }),
        "AddMember" => audited!(OPERATE, Cluster, |r: AddMemberRequest| {
            r.member.map(|it| format!("node {} {}", it.node_id, it.peer)).unwrap_or_default()
        }),
        "UpdateMember" => audited!(OPERATE, Cluster, |r: UpdateMemberRequest| {
            let fields =
                [("zone", r.zone), ("weight", text(r.weight)), ("draining", text(r.draining))];
            changes(format!("node {}", r.node_id), fields)
        }),
        "RemoveMember" => audited!(OPERATE, Cluster, |r: RemoveMemberRequest| {
            let replacement = text(Some(r.replacement).filter(|&id| id > 0));
            changes(
                format!("node {}, force {}", r.node_id, r.force),
                [("replacement", replacement)],
            )
        }),
        "SplitGroups" => audited!(OPERATE, Cluster, |r: SplitGroupsRequest| {
            format!("at shards {:?}", r.shards)
        }),
        "Rebalance" => audited!(OPERATE, Cluster, |r: RebalanceRequest| {
            let factor =
                ("replication factor", text(Some(r.replication_factor).filter(|&n| n > 0)));
            changes("all shards".into(), [("paused", text(r.paused)), factor])
        }),
        _ => return None,
    })
}

fn backup(method: &str) -> Option<Rule> {
    Some(match method {
        "ExportShard" => {
            audited!(OPERATE, Cluster, |r: ExportShardRequest| format!("shard {}", r.shard))
                .stream()
        }
        "ExportMetadata" => audited!(OPERATE, Cluster, |_: ExportMetadataRequest| String::new()),
        "TakeCut" => audited!(OPERATE, Cluster, |_: TakeCutRequest| String::new()),
        // Log archiving calls them continuously.
        "ReadLog" | "RecordBackup" | "GetMetadataDigest" => needs(OPERATE),
        _ => return None,
    })
}

fn faults(method: &str) -> Option<Rule> {
    use pb::order_fault_request::Effect;
    Some(match method {
        "ListFaults" => needs(CHAOS),
        "OrderFault" => audited!(CHAOS, Cluster, |r: OrderFaultRequest| {
            let effect = match r.effect {
                Some(Effect::DelayAnswers(delay)) => format!("delay replies by {} ms", delay.ms),
                Some(Effect::LoseAnswers(_)) => "lose replies".into(),
                Some(Effect::RefuseOverloaded(_)) => "reply OVERLOADED".into(),
                Some(Effect::ChangeLeaders(_)) => "change leaders".into(),
                None => "no effect".into(),
            };
            let trip = r.scope.map(|scope| scope.trip_id).filter(|trip| !trip.is_empty());
            changes(effect, [("trip", trip)])
        }),
        "EndFault" => {
            audited!(CHAOS, Cluster, |r: EndFaultRequest| format!("fault {}", r.fault_id))
        }
        _ => return None,
    })
}

fn security(method: &str) -> Option<Rule> {
    Some(match method {
        "GetUsage" => needs(READ),
        "ListTokens" | "ListRevokedCertificates" | "ListTenants" | "ListAuditLog" => needs(OPERATE),
        "CreateToken" => audited!(OPERATE, Cluster, |r: CreateTokenRequest| {
            let tenant = Some(r.tenant).filter(|tenant| !tenant.is_empty());
            changes(r.name, [("tenant", tenant), ("roles", Some(r.roles.join(" ")))])
        }),
        "RevokeToken" => audited!(OPERATE, Cluster, |r: RevokeTokenRequest| {
            // The field may hold a secret by mistake.
            if super::registry::is_token_id(&r.id) { r.id } else { "an invalid id".into() }
        }),
        "RevokeCertificate" => audited!(OPERATE, Cluster, |r: RevokeCertificateRequest| {
            r.certificate.map(|it| format!("{} {}", it.serial, it.name)).unwrap_or_default()
        }),
        "CreateTenant" => audited!(OPERATE, Cluster, |r: CreateTenantRequest| {
            let pb::Tenant { name, prefix, rate, max_trips, max_idempotency_records: records } =
                r.tenant.unwrap_or_default();
            format!("{name}, prefix {prefix}, rate {rate}, trips {max_trips}, records {records}")
        }),
        "UpdateTenant" => audited!(OPERATE, Cluster, |r: UpdateTenantRequest| {
            let records = ("records", text(r.max_idempotency_records));
            changes(r.name, [("rate", text(r.rate)), ("trips", text(r.max_trips)), records])
        }),
        "DeleteTenant" => audited!(OPERATE, Cluster, |r: DeleteTenantRequest| r.name),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;

    #[test]
    fn every_rpc_that_changes_a_trip_has_a_row_in_the_command_table() {
        let files = prost_types::FileDescriptorSet::decode(pb::DESCRIPTORS).unwrap().file;
        let services = files.iter().flat_map(|file| &file.service);
        for service in
            services.filter(|it| ["Inventory", "Management", "Waitlist"].contains(&it.name()))
        {
            for method in service.method.iter().filter(|method| !method.client_streaming()) {
                let name = method.name();
                let is_read = ["Get", "List", "Explain", "Preview", "Map", "Enquire"]
                    .iter()
                    .any(|it| name.starts_with(it));
                let row = CommandKind::of_rpc(service.name(), name);
                assert!(is_read || row.is_some(), "{name} needs a row in proto::commands");
            }
        }
    }

    #[test]
    fn every_client_rpc_has_a_rule_that_fits_its_shape() {
        let files = prost_types::FileDescriptorSet::decode(pb::DESCRIPTORS).unwrap().file;
        for service in files.iter().flat_map(|file| &file.service) {
            let is_on_peer_port = ["Peer", "Control"].contains(&service.name());
            for method in &service.method {
                let path = format!("/seatgrid.v1.{}/{}", service.name(), method.name());
                assert_eq!(of(&path).is_none(), is_on_peer_port, "{path} needs a rule");
                let Some(rule) = of(&path) else { continue };
                assert!(rule.needs.is_some(), "{path} is public");
                assert_eq!(rule.streams, method.server_streaming(), "{path}");
                assert!(rule.audit.is_none() || !method.client_streaming(), "{path}");
            }
        }
    }
}
