//! What each role may do, and the rule of each RPC, which follows from its option in the `.proto`
//! file. An RPC without a rule is denied.

use proto::commands::CommandKind;
use proto::methods::{Method, Role as Group, Route, Scope};
use tls::Role;

use super::audit_details::{self, Audited};

/// Read trips, holds and changes.
pub(super) const READ: Needs = Needs::new(&[Group::Reader], Scope::Tenant);
/// Read the state of the cluster.
pub(super) const MONITOR: Needs = Needs::new(&[Group::Monitor], Scope::WholeCluster);
/// Find the nodes and their services.
const DISCOVER: Needs = Needs::new(&[Group::AnyRole], Scope::Tenant);

/// A set of the roles and groups of roles that the `.proto` files name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Groups(u16);

impl Groups {
    #[inline]
    const fn of(mut groups: &[Group]) -> Self {
        let mut bits = 0;
        while let [group, rest @ ..] = groups {
            bits |= 1 << *group as u16;
            groups = rest;
        }
        Self(bits)
    }

    /// The groups to which a role belongs.
    fn of_role(role: Role) -> Self {
        use Group::{
            AnyRole, Backup, Booking, Chaos, Consumer, InventoryAdmin, Monitor, Ops, Reader,
        };
        Self::of(match role {
            Role::Booking => &[AnyRole, Reader, Consumer, Booking],
            Role::ReadOnly => &[AnyRole, Reader, Monitor],
            Role::InventoryAdmin => &[AnyRole, Reader, Consumer, InventoryAdmin],
            Role::Ops => &[AnyRole, Reader, Consumer, Monitor, Backup, Ops],
            Role::Chaos => &[AnyRole, Chaos],
            Role::Monitor => &[AnyRole, Monitor],
            Role::Backup => &[AnyRole, Monitor, Backup],
            _ => &[],
        })
    }

    #[inline]
    fn overlap(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }
}

/// What a credential has.
#[derive(Clone, Copy, Debug)]
pub(super) struct Permissions {
    groups: Groups,
    is_tenant: bool,
}

impl Permissions {
    /// Those of a node.
    pub(super) const ALL: Self = Self { groups: Groups(u16::MAX), is_tenant: false };

    /// A role that concerns the whole cluster gives a tenant nothing.
    pub(super) fn of(roles: &[String], is_tenant: bool) -> Self {
        let roles = roles.iter().filter_map(|name| name.parse::<Role>().ok());
        let roles = roles.filter(|role| !(is_tenant && role.is_cluster_wide()));
        let bits = roles.fold(0, |bits, role| bits | Groups::of_role(role).0);
        Self { groups: Groups(bits), is_tenant }
    }

    #[inline]
    pub(super) fn meet(self, needs: Needs) -> bool {
        let is_in_scope = !self.is_tenant || needs.scope == Scope::Tenant;
        is_in_scope && self.groups.overlap(needs.any_of)
    }
}

/// What a call or a command needs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Needs {
    any_of: Groups,
    scope: Scope,
}

impl Needs {
    #[inline]
    const fn new(any_of: &[Group], scope: Scope) -> Self {
        Self { any_of: Groups::of(any_of), scope }
    }

    /// What a single command needs.
    #[inline]
    pub(super) fn of_command(kind: CommandKind) -> Self {
        // The commands of a batch are checked one by one, so none of them may be a batch.
        let roles = if kind == CommandKind::Batch { &[] } else { kind.roles() };
        Self::new(roles, kind.scope())
    }

    /// Whether the call only finds the nodes or reads their state.
    pub(super) fn only_inspects(self) -> bool {
        self.any_of.overlap(Groups::of(&[Group::AnyRole, Group::Monitor]))
    }

    /// Says which credentials meet this rule.
    pub(super) fn requirement(self) -> String {
        if self.any_of == Groups::of(&[Group::Node]) {
            return "a node certificate".to_owned();
        }
        let roles = Role::ALL.iter().filter(|&&role| Groups::of_role(role).overlap(self.any_of));
        let roles = Vec::from_iter(roles.map(|role| role.name())).join(" or ");
        match self.scope {
            Scope::Tenant => format!("the role {roles}"),
            Scope::WholeCluster => format!("the role {roles}, without a tenant"),
        }
    }
}

#[derive(Clone, Copy)]
pub(super) struct Rule {
    /// `None` if the RPC needs no credential.
    pub(super) needs: Option<Needs>,
    /// The response is a stream, which ends when the credential does.
    pub(super) streams: bool,
    pub(super) audit: Option<Audited>,
}

impl Rule {
    /// Whether the call counts towards a tenant's rate when it arrives. Commands count when they
    /// run, but one that is audited must not write to the log unthrottled.
    pub(super) fn is_charged(self) -> bool {
        let readers = Groups::of(&[Group::Reader, Group::Consumer]);
        self.audit.is_some() || self.needs.is_some_and(|needs| needs.any_of.overlap(readers))
    }
}

/// Whether the RPC needs a credential even without `[auth]`. Otherwise a token that was created
/// anonymously would outlive the change to a secure configuration.
pub(super) fn is_always_checked(path: &str) -> bool {
    path.starts_with("/seatgrid.v1.Security/")
        && Method::of_path(path).is_none_or(|method| method.scope() == Scope::WholeCluster)
}

/// The rule of the RPC at `path` on the client port.
pub(super) fn of(path: &str) -> Option<Rule> {
    let Some(method) = Method::of_path(path) else { return of_standard_service(path) };
    if method.route() == Route::PeerPort {
        return None;
    }
    Some(Rule {
        needs: Some(Needs::new(method.roles(), method.scope())),
        streams: method.streams(),
        audit: audit_details::of(method),
    })
}

/// gRPC's own services have no options.
fn of_standard_service(path: &str) -> Option<Rule> {
    match path {
        "/grpc.health.v1.Health/Check" | "/grpc.health.v1.Health/Watch" => {
            Some(Rule { needs: None, streams: false, audit: None })
        }
        "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"
        | "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo" => {
            Some(Rule { needs: Some(DISCOVER), streams: true, audit: None })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use proto::pb;

    use super::*;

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
