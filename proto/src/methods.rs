//! The class of every RPC, which decides when a client may send it again.
//!
//! An attempt that got no reply can still arrive, after any number of later changes. Each class
//! says what makes that safe. The conformance suite reads the rows, so keep one on each line.

use crate::pb::GroupAction;

/// What protects a call from a late copy of itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// It changes nothing.
    Read,
    /// Only nodes call it.
    Internal,
    /// A node recognises a copy by its id, which is given or derived.
    Id,
    /// A late copy is refused or has no effect, whatever has changed since.
    Precondition,
    /// Nothing does. It is never sent again while an attempt can still arrive.
    Once,
}

macro_rules! methods {
    ($($service:ident $method:ident $class:ident;)*) => {
        /// An RPC. Its name is unique among all services.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Method {
            $($method,)*
        }

        impl Method {
            /// The method with this name. `service` is without its package.
            pub fn of_rpc(service: &str, method: &str) -> Option<Self> {
                match (service, method) {
                    $((stringify!($service), stringify!($method)) => Some(Self::$method),)*
                    _ => None,
                }
            }

            /// Its class. For `UpdateGroup`, see also [`Class::of_group_action`].
            pub const fn class(self) -> Class {
                match self { $(Self::$method => Class::$class,)* }
            }
        }

        #[cfg(test)]
        const ROW_COUNT: usize = [$(Method::$method),*].len();
    };
}

methods! {
    Inventory OpenTrip Id;
    Inventory OpenTripStream Id;
    Inventory Hold Id;
    Inventory HoldBest Id;
    Inventory HoldQuantity Id;
    Inventory Extend Id;
    Inventory BeginPayment Id;
    Inventory Confirm Id;
    Inventory Release Id;
    Inventory Cancel Id;
    Inventory Swap Id;
    Inventory Block Id;
    Inventory Unblock Id;
    Inventory SetSale Id;
    Inventory Batch Id;
    Inventory Pipeline Id;
    Inventory GetTrip Read;
    Inventory GetHold Read;
    Inventory Enquire Read;
    Inventory ListTrips Read;
    Inventory ExplainSeat Read;
    Inventory MapNames Read;

    Management UpdateTrip Id;
    Management CancelTrip Id;
    Management DeleteTrip Id;
    Management SetChannel Id;
    Management SetClass Id;
    Management SetClasses Id;
    Management Transfer Id;
    Management PreviewUpdate Read;
    Management ListHolds Read;
    Management ListBlocks Read;

    Waitlist JoinWaitlist Id;
    Waitlist LeaveWaitlist Id;
    Waitlist GetWaitlistEntry Read;
    Waitlist ListWaitlist Read;

    Bundles HoldBundle Id;
    Bundles ExtendBundle Id;
    Bundles BeginBundlePayment Id;
    Bundles ConfirmBundle Id;
    Bundles ReleaseBundle Id;
    Bundles CancelBundle Id;
    Bundles GetBundle Read;

    Seasons HoldSeason Id;
    // A late copy would undo a later definition of the season.
    Seasons SetSeason Once;
    Seasons AddSeasonTrip Once;
    Seasons DeleteSeason Once;
    Seasons ListSeasons Read;
    Seasons GetSeason Read;

    Changes Watch Read;

    // A late reset would skip or repeat changes. Claims and commits have a precondition.
    Feed UpdateGroup Once;
    Feed ReadFeed Read;
    Feed DescribeFeed Read;

    // A late copy would move the leadership again.
    Cluster TransferLeader Once;
    // A further snapshot or audit entry leaves the state as it is.
    Cluster SnapshotNow Precondition;
    Cluster StartAudit Precondition;
    Cluster GetTopology Read;
    Cluster GetStatus Read;
    Cluster GetAudit Read;

    Monitoring GetActivity Read;

    // A further pass only verifies the same data again.
    Scrubber StartScrub Precondition;

    // A late copy would undo a later change of a member's zone, weight or drain, or of a setting.
    Membership AddMember Once;
    Membership UpdateMember Once;
    Membership RemoveMember Once;
    Membership Rebalance Once;
    // Groups are never merged, and a shard that already begins a group is ignored.
    Membership SplitGroups Precondition;
    // It names a revision of the reservations, and raises it.
    Membership ReserveStop Precondition;
    Membership PreviewMembership Read;
    Membership ListMembers Read;
    Membership GetRebalance Read;

    // Each copy would create another token.
    Security CreateToken Once;
    // A revocation is never undone, and a second one keeps the first record.
    Security RevokeToken Precondition;
    Security RevokeCertificate Precondition;
    // A tenant's name can be used again after its deletion.
    Security CreateTenant Once;
    Security UpdateTenant Once;
    Security DeleteTenant Once;
    Security ListTokens Read;
    Security ListRevokedCertificates Read;
    Security ListTenants Read;
    Security GetUsage Read;
    Security ListAuditLog Read;

    // A late copy would replace later progress, or forget a later archive.
    Backup RecordBackup Once;
    // A further cut appends only audit entries.
    Backup TakeCut Precondition;
    Backup ExportShard Read;
    Backup ReadLog Read;
    Backup ExportMetadata Read;
    Backup GetMetadataDigest Read;

    // A step names its run and its number, and applies only as the next step of that run. The
    // step that opens a deleted trip has an id, like `OpenTrip`.
    TripRestore RestoreTrip Precondition;
    TripRestore ExportTrip Read;
    TripRestore ExportTripChanges Read;

    // A late copy would start another fault, end later faults, or expire later holds.
    Faults OrderFault Once;
    Faults EndFault Once;
    Faults ExpireNow Once;
    Faults ListFaults Read;

    // Each copy would advance the clock.
    TestClock AdvanceClock Once;
    TestClock AwaitExpiry Internal;

    Control DescribeCluster Internal;
    Control RegisterNode Internal;
    Control ProposeMetadata Internal;
    Control OpenLink Internal;

    Parts RunPart Internal;
    Parts GetAvailability Internal;
    Parts ListTickets Internal;
    Parts AwaitMetadata Internal;
    Parts StepCut Internal;

    Peer Replicate Internal;
    Peer Vote Internal;
    Peer HandOver Internal;
    Peer Recall Internal;
    Peer InstallSnapshot Internal;
    Peer FetchSnapshot Internal;
}

impl Class {
    /// The class of an `UpdateGroup` call with this action.
    pub const fn of_group_action(action: GroupAction) -> Self {
        match action {
            // A claim needs a free lease, and a commit the present epoch.
            GroupAction::Claim | GroupAction::Commit => Self::Precondition,
            GroupAction::Reset | GroupAction::Delete | GroupAction::Unspecified => {
                Method::UpdateGroup.class()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use prost::Message;

    use super::*;

    /// The parts of `google.protobuf.FileDescriptorSet` that name the methods.
    #[derive(Message)]
    struct Files {
        #[prost(message, repeated, tag = "1")]
        files: Vec<File>,
    }

    #[derive(Message)]
    struct File {
        #[prost(message, repeated, tag = "6")]
        services: Vec<Service>,
    }

    #[derive(Message)]
    struct Service {
        #[prost(string, tag = "1")]
        name: String,
        #[prost(message, repeated, tag = "2")]
        methods: Vec<Rpc>,
    }

    #[derive(Message)]
    struct Rpc {
        #[prost(string, tag = "1")]
        name: String,
    }

    #[test]
    fn every_method_has_a_class() {
        let files = Files::decode(crate::pb::DESCRIPTORS).expect("valid descriptors").files;
        let mut count = 0;
        for service in files.iter().flat_map(|file| &file.services) {
            for rpc in &service.methods {
                let method = Method::of_rpc(&service.name, &rpc.name);
                assert!(method.is_some(), "add a row for {} {}", service.name, rpc.name);
                count += 1;
            }
        }
        assert_eq!(count, ROW_COUNT, "a row names a method that does not exist");
    }
}
