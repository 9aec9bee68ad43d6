//! Every RPC in the descriptors and every command, for every role, with and without a tenant.

use bytes::{Buf as _, BufMut as _, Bytes};
use prost::Message as _;
use prost::encoding::{bytes as bytes_field, string};
use prost_types::{DescriptorProto, FileDescriptorProto, FileDescriptorSet};
use proto::pb::inventory_client::InventoryClient;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, Problem};
use tls::Role;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::transport::Channel;
use tonic::{Request, Status};

use super::rig::{Port, Rig, client_identity, in_days, secure_settings, signed};
use crate::exchanges::exchange_of;
use crate::support::{hold_request, trip_of};

/// The roles that may call each RPC, by their [`letter`], and `t` if a tenant may. An RPC that is
/// missing here fails the test.
const EXPECTED: &str = "
    briocmkt Cluster.GetTopology
    briot  Inventory.GetTrip Inventory.GetHold Inventory.ListTrips Inventory.ExplainSeat
    briot  Inventory.MapNames Inventory.Enquire Inventory.ListDepartures
    briot  Changes.Watch Management.ListHolds Feed.ReadFeed Feed.DescribeFeed Security.GetUsage
    briot  Management.ListBlocks
    briot  Waitlist.GetWaitlistEntry Waitlist.ListWaitlist
    briot  Bundles.GetBundle Seasons.GetSeason Seasons.ListSeasons
    biot   Feed.UpdateGroup
    bit    Inventory.Batch Inventory.Pipeline
    bt     Inventory.Hold Inventory.HoldBest Inventory.HoldQuantity Inventory.Extend Inventory.Swap
    bt     Inventory.BeginPayment Inventory.Confirm Inventory.Release Inventory.Cancel
    bt     Management.Transfer Waitlist.JoinWaitlist Waitlist.LeaveWaitlist
    bt     Bundles.HoldBundle Bundles.ExtendBundle Bundles.BeginBundlePayment Bundles.ConfirmBundle
    bt     Bundles.ReleaseBundle Bundles.CancelBundle Bundles.HoldExchange Seasons.HoldSeason
    it     Inventory.OpenTrip Inventory.OpenTripStream Inventory.Block Inventory.Unblock
    it     Inventory.SetSale Management.UpdateTrip Management.PreviewUpdate Management.CancelTrip
    it     Management.DeleteTrip Management.SetChannel Management.SetClass Management.SetClasses
    it     Seasons.SetSeason Seasons.AddSeasonTrip Seasons.DeleteSeason Management.ReadLayout
    it     Management.LoadBookings Management.DisplaceTrip Bundles.Rebook
    it     Cluster.GetImportSettings Cluster.SetImportSettings
    i      Cluster.ReportEdge
    romk   Cluster.GetStatus Cluster.GetAudit Monitoring.GetActivity
    romk   Membership.ListMembers Membership.GetRebalance Membership.PreviewMembership
    romk   Membership.GetQuorum Membership.CheckStop
    o      Cluster.TransferLeader Cluster.SnapshotNow Cluster.Reopen Scrubber.StartScrub
    o      Membership.AddMember Membership.UpdateMember Membership.RemoveMember Membership.Rebalance
    o      Membership.SplitGroups Membership.ReserveStop Membership.ReleaseStop
    ok     Backup.ExportShard Backup.ReadLog Backup.ExportMetadata Backup.RecordBackup
    ok     Backup.GetMetadataDigest Backup.TakeCut Cluster.StartAudit
    o      TripRestore.ExportTrip TripRestore.ExportTripChanges TripRestore.RestoreTrip
    o      Security.CreateToken Security.ListTokens Security.RevokeToken Security.ListAuditLog
    o      Security.RevokeCertificate Security.ListRevokedCertificates Security.ListTenants
    o      Security.CreateTenant Security.UpdateTenant Security.DeleteTenant
    c      Faults.OrderFault Faults.ListFaults Faults.EndFault Faults.ExpireNow
";

/// The RPCs that name no trip and are still open to tenants. `tenants.rs` tests what they return.
const FILTERED: [&str; 9] = [
    "GetTopology",
    "ReadLayout",
    "Enquire",
    "Pipeline",
    "ReadFeed",
    "DescribeFeed",
    "UpdateGroup",
    "GetImportSettings",
    "SetImportSettings",
];

const OWN: &str = "a:trip";
const FOREIGN: &str = "b:trip";

/// The first letter of a role's name, but `k` for `backup`.
fn letter(role: Role) -> &'static str {
    if role == Role::Backup { "k" } else { &role.name()[..1] }
}

struct Caller {
    label: String,
    role: Option<Role>,
    is_tenant: bool,
    channel: Channel,
    token: Option<String>,
}

impl Caller {
    fn may(&self, letters: &str, trip: Option<&str>) -> bool {
        let is_in_scope = letters.contains('t') && trip != Some(FOREIGN);
        self.role.is_some_and(|role| {
            letters.contains(letter(role))
                && (!self.is_tenant || is_in_scope && !role.is_cluster_wide())
        })
    }

    fn request<T>(&self, message: T) -> Request<T> {
        signed(message, self.token.as_deref())
    }
}

/// A caller without a credential, and a certificate and a token for every role and tenancy.
async fn callers(rig: &Rig) -> Vec<Caller> {
    let admin = rig.admin_with_tenants().await;
    let channel = rig.channel(1, Port::Client, None);
    let label = "anonymous".to_owned();
    let token = None;
    let mut all = vec![Caller { label, role: None, is_tenant: false, channel, token }];
    for role in Role::ALL.iter().copied().map(Some).chain([None]) {
        for tenant in [None, Some("a")] {
            let label = format!("{}-{}", role.map_or("none", Role::name), tenant.unwrap_or("all"));
            let identity = client_identity(role.as_slice(), tenant);
            rig.ca.issue(&label, &identity, &[], in_days(1)).unwrap();
            let channel = rig.channel(1, Port::Client, Some(&label));
            let is_tenant = tenant.is_some();
            if let Some(role) = role.filter(|role| !(is_tenant && role.is_cluster_wide())) {
                let token = Some(Rig::token(&admin, &[role], tenant).await.1);
                let label = format!("{label} token");
                let channel = all[0].channel.clone();
                all.push(Caller { label, role: Some(role), is_tenant, channel, token });
            }
            all.push(Caller { label, role, is_tenant, channel, token: None });
        }
    }
    all
}

#[derive(Clone, Copy)]
pub(super) struct Raw;

impl Codec for Raw {
    type Encode = Vec<u8>;
    type Decode = ();
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, item: Vec<u8>, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        into.put_slice(&item);
        Ok(())
    }
}

impl Decoder for Raw {
    type Item = ();
    type Error = Status;

    fn decode(&mut self, bytes: &mut DecodeBuf<'_>) -> Result<Option<()>, Status> {
        bytes.advance(bytes.remaining());
        Ok(Some(()))
    }
}

pub(super) fn descriptors() -> Vec<FileDescriptorProto> {
    FileDescriptorSet::decode(pb::DESCRIPTORS).unwrap().file
}

fn message<'a>(files: &'a [FileDescriptorProto], name: &str) -> &'a DescriptorProto {
    let name = name.rsplit('.').next().unwrap();
    files.iter().flat_map(|file| &file.message_type).find(|it| it.name() == name).unwrap()
}

/// Requests that name `trip`, one for each field that can, and are otherwise empty.
pub(super) fn requests_for(files: &[FileDescriptorProto], input: &str, trip: &str) -> Vec<Vec<u8>> {
    if input.ends_with(".HoldExchangeRequest") {
        // It is invalid without both sides, so each in turn names the trip.
        let sides = [(trip, OWN), (OWN, trip)];
        let exchange = |(old, new)| exchange_of(2, (old, 1), (new, &[])).encode_to_vec();
        return sides.map(exchange).into();
    }
    let mut all = Vec::new();
    for field in &message(files, input).field {
        let tag = field.number() as u32;
        let mut bytes = Vec::new();
        match field.name() {
            "trip_id" | "prefix" | "trip_prefix" => {
                string::encode(tag, &trip.to_owned(), &mut bytes)
            }
            "name" if input.contains("Season") => string::encode(tag, &trip.to_owned(), &mut bytes),
            "header" | "season" | "parts" | "best" if field.type_name.is_some() => {
                let inner = requests_for(files, field.type_name(), trip).pop();
                let Some(inner) = inner else { continue };
                bytes_field::encode(tag, &inner, &mut bytes);
            }
            _ => continue,
        }
        all.push(bytes);
    }
    all
}

fn is_rejection(code: Code) -> bool {
    matches!(code, Code::PermissionDenied | Code::Unauthenticated)
}

async fn is_allowed(caller: &Caller, path: &str, body: Vec<u8>) -> bool {
    let mut grpc = tonic::client::Grpc::new(caller.channel.clone());
    grpc.ready().await.unwrap();
    let request = caller.request(tokio_stream::once(body));
    let Err(status) = grpc.streaming(request, path.parse().unwrap(), Raw).await else {
        return true;
    };
    if status.code() == tonic::Code::Unimplemented {
        return false;
    }
    assert!(status.metadata().contains_key(proto::problem::PROBLEM_KEY), "{path}: {status}");
    !is_rejection(Problem::from_status(&status).code())
}

fn expected(rpc: &str) -> Option<&'static str> {
    let line = EXPECTED.lines().find(|line| line.split(' ').any(|word| word == rpc))?;
    line.split_whitespace().next()
}

async fn check_rpcs(callers: &[Caller]) {
    let files = descriptors();
    let mut wrong = Vec::new();
    for service in files.iter().flat_map(|file| &file.service) {
        for method in &service.method {
            let service = service.name();
            let name = method.name();
            let letters = match service {
                // These belong to the peer port.
                "Peer" | "Control" => "",
                // Only nodes may call it.
                "Parts" => "",
                // Only an ephemeral cluster allows it.
                "TestClock" => "",
                _ => expected(&format!("{service}.{name}")).unwrap_or_else(|| panic!("add {name}")),
            };
            let for_trip = |trip| {
                let all = requests_for(&files, method.input_type(), trip);
                all.into_iter().map(move |body| (Some(trip), body))
            };
            let mut requests = Vec::from_iter([OWN, FOREIGN].into_iter().flat_map(for_trip));
            if requests.is_empty() {
                assert!(!letters.contains('t') || FILTERED.contains(&name), "{name} names no trip");
                requests.push((None, Vec::new()));
            }
            let path = format!("/seatgrid.v1.{service}/{name}");
            for caller in callers {
                for (trip, body) in &requests {
                    let allowed = is_allowed(caller, &path, body.clone()).await;
                    if allowed != caller.may(letters, *trip) {
                        wrong.push(format!("{path} {trip:?}, {}: allowed {allowed}", caller.label));
                    }
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// A valid command of each kind, with the name of its RPC.
#[allow(clippy::needless_update)]
fn commands(trip: &str) -> Vec<(&'static str, Command)> {
    let id = || Bytes::from_static(&[7; 16]);
    macro_rules! all {
        ($($name:ident $request:ident { $($field:ident: $value:expr),* })*) => {
            vec![$((stringify!($name), Command::$name(
                pb::$request { trip_id: trip.into(), $($field: $value,)* ..Default::default() }
            ))),*]
        };
    }
    let seats = || vec!["1A".to_owned()];
    let mut all = all! {
        HoldBest HoldBestRequest { hold_id: id(), quantity: 1 }
        HoldQuantity HoldQuantityRequest { hold_id: id(), zone: "z".into(), quantity: 1 }
        Extend ExtendRequest { hold_id: id(), command_id: id(), ttl_ms: 60_000 }
        BeginPayment BeginPaymentRequest { hold_id: id(), command_id: id() }
        Confirm ConfirmRequest { hold_id: id() }
        Release ReleaseRequest { hold_id: id() }
        Cancel CancelRequest { hold_id: id() }
        Swap SwapRequest { hold_id: id(), command_id: id(), give: seats(), take: seats() }
        Block BlockRequest { command_id: id(), seats: seats() }
        Unblock UnblockRequest { block_id: id(), command_id: id() }
        SetSale SetSaleRequest { command_id: id(), action: pb::SaleAction::Thaw.into() }
    };
    all.push(("Hold", Command::Hold(hold_request(trip, 1, "1A"))));
    all.push(("OpenTrip", Command::OpenTrip(trip_of(trip, 4).into())));
    all
}

fn wrap(command: Command) -> pb::PipelineCommand {
    pb::PipelineCommand { command: Some(command), ..Default::default() }
}

async fn pipelined(caller: &Caller, command: Command) -> Option<Code> {
    let message = pb::PipelineRequest { commands: vec![wrap(command)] };
    let mut inventory = InventoryClient::new(caller.channel.clone());
    let mut replies = match inventory.pipeline(caller.request(tokio_stream::once(message))).await {
        Ok(replies) => replies.into_inner(),
        Err(status) => return Some(Problem::from_status(&status).code()),
    };
    match replies.message().await.unwrap().unwrap().replies.remove(0).reply.unwrap() {
        Reply::Problem(problem) => Some(problem.code()),
        _ => None,
    }
}

async fn check_commands(callers: &[Caller]) {
    let files = descriptors();
    let kinds =
        message(&files, "PipelineCommand").field.iter().filter(|it| it.oneof_index.is_some());
    assert_eq!(kinds.count(), commands(OWN).len() + 3, "all but a batch and the reads are listed");
    for (caller, trip) in callers.iter().flat_map(|caller| [(caller, OWN), (caller, FOREIGN)]) {
        let read = pb::GetHoldRequest {
            trip_id: trip.into(),
            hold_id: vec![7; 16].into(),
            ..Default::default()
        };
        let code = pipelined(caller, Command::GetHold(read)).await;
        let may = caller.may(expected("Inventory.Pipeline").unwrap(), Some(trip));
        assert_eq!(!code.is_some_and(is_rejection), may, "a read of {trip} as {}", caller.label);
        for (name, command) in commands(trip) {
            let batch = pb::BatchRequest {
                trip_id: trip.into(),
                command_id: vec![9; 16].into(),
                commands: vec![wrap(command.clone())],
            };
            let mut inventory = InventoryClient::new(caller.channel.clone());
            let unary = inventory.batch(caller.request(batch.clone())).await.err();
            let codes = [
                pipelined(caller, command).await,
                pipelined(caller, Command::Batch(batch)).await,
                unary.map(|status| Problem::from_status(&status).code()),
            ];
            let may = caller.may(expected(&format!("Inventory.{name}")).unwrap(), Some(trip));
            let allowed = codes.map(|code| !code.is_some_and(is_rejection));
            assert_eq!(allowed, [may; 3], "{name} on {trip} as {}: {codes:?}", caller.label);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_role_or_tenant_gets_an_unexpected_allow_or_deny() {
    let mut rig = Rig::new(1);
    let token_file = rig.nodes.dir().join("faults.token");
    std::fs::write(&token_file, "0123456789abcdef").unwrap();
    let settings =
        format!("{}[faults]\nenabled = true\ntoken_file = {token_file:?}", secure_settings());
    rig.start_node(1, &settings).await.unwrap();
    let mut callers = callers(&rig).await;
    callers.push(Caller {
        label: "the faults token".into(),
        role: Some(Role::Chaos),
        is_tenant: false,
        channel: callers[0].channel.clone(),
        token: Some("0123456789abcdef".into()),
    });
    check_rpcs(&callers).await;
    check_commands(&callers).await;

    let reflection = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
    for caller in &callers {
        assert!(is_allowed(caller, "/grpc.health.v1.Health/Check", Vec::new()).await);
        assert_eq!(is_allowed(caller, reflection, Vec::new()).await, caller.may("briocmkt", None));
    }
    rig.stop().await;
}
