//! The table of staff roles and permissions.
//!
//! Routes check it through [`Staff`](super::Staff). The console gets its links and each role's
//! description from it, and a test compares the manual with it.

use base::http::Data;
use base::store::text_enum;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::Routes;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum StaffRole {
    Owner,
    Manager,
    Dispatcher,
    Support,
    Cashier,
    Analyst,
    Conductor,
}
text_enum!(StaffRole);

/// Declares each permission as a variant, and as a type parameter for `Staff`.
macro_rules! permissions {
    ($($name:ident: $description:literal => [$($role:ident),*],)*) => {
        #[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
        #[serde(rename_all = "snake_case")]
        pub enum Permission { $($name,)* }

        impl Permission {
            const ALL: &[Self] = &[$(Self::$name,)*];

            fn description(self) -> &'static str {
                match self { $(Self::$name => $description,)* }
            }

            /// The roles that have it.
            pub(super) fn roles(self) -> &'static [StaffRole] {
                match self { $(Self::$name => &[$(StaffRole::$role),*],)* }
            }
        }

        pub mod can {
            $(pub struct $name;

            impl super::Requirement for $name {
                const PERMISSION: super::Permission = super::Permission::$name;
            })*
        }
    };
}

permissions! {
    View: "See trips, seat maps and colleagues"
        => [Owner, Manager, Dispatcher, Support, Cashier, Analyst, Conductor],
    CheckIn: "Check tickets in, and read passenger lists"
        => [Owner, Manager, Dispatcher, Support, Cashier, Conductor],
    Counter: "Sell and pay out at the counter"
        => [Owner, Manager, Support, Cashier],
    Orders: "Read orders and buyers, and return or exchange tickets"
        => [Owner, Manager, Support],
    Fleet: "Manage vehicles and crews"
        => [Owner, Manager, Dispatcher],
    Catalog: "Plan, change and cancel trips and shows"
        => [Owner, Manager, Dispatcher],
    Pricing: "Set prices and refund terms, and make exceptions to them"
        => [Owner, Manager],
    Reports: "Read reports and all takings"
        => [Owner, Manager, Analyst],
    Fraud: "Review fraud and resolve payment issues"
        => [Owner, Manager],
    People: "Invite and remove staff"
        => [Owner, Manager],
    Audit: "Read the audit log"
        => [Owner],
    // An API key can sell, cancel and read bookings, so only a role with every permission has this.
    Settings: "Change settings and API keys"
        => [Owner],
}
text_enum!(Permission);

pub trait Requirement {
    const PERMISSION: Permission;
}

impl StaffRole {
    pub fn may(self, permission: Permission) -> bool {
        permission.roles().contains(&self)
    }

    pub(super) fn permissions(self) -> impl Iterator<Item = Permission> {
        Permission::ALL.iter().copied().filter(move |&permission| self.may(permission))
    }

    /// Whether it has every permission of the `other` role.
    pub(super) fn includes(self, other: Self) -> bool {
        other.permissions().all(|permission| self.may(permission))
    }
}

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_roles))
}

#[derive(Serialize, ToSchema)]
struct RoleDescription {
    role: StaffRole,
    permissions: Vec<Permission>,
    /// One sentence for each permission, in the same order.
    description: String,
}

/// List the staff roles with their permissions
#[utoipa::path(get, path = "/api/v1/orgs/roles",
    responses((status = 200, body = Data<Vec<RoleDescription>>)))]
async fn list_roles() -> Data<Vec<RoleDescription>> {
    let describe = |&role: &StaffRole| {
        let sentences = Vec::from_iter(role.permissions().map(Permission::description));
        let description = format!("{}.", sentences.join(". "));
        RoleDescription { role, permissions: role.permissions().collect(), description }
    };
    // Every role has this permission.
    Vec::from_iter(Permission::View.roles().iter().map(describe)).into()
}
