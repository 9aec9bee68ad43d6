//! The method table: who may call each RPC, where, and when a client may send it again.
//!
//! `build/methods.rs` writes the rows from the option `(method)` of each RPC, which `MethodSpec` in
//! `types.proto` describes. It also writes the macro `audited_methods!`.

use crate::codec::shape::{Shape, Shaped};
use crate::limits::{MAX_REQUEST_BYTES, MAX_RESTORE_STEP_BYTES};
use crate::pb::GroupAction;
pub use crate::pb::method_spec::{RetryClass as Class, Role, Route, Scope};

macro_rules! methods {
    ($(
        $service:ident $method:ident [$($role:ident)+] $scope:ident $class:ident $route:ident
        $streams:literal $request:ident;
    )*) => {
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

            /// A caller needs one of these roles.
            pub const fn roles(self) -> &'static [Role] {
                match self { $(Self::$method => &[$(Role::$role),+],)* }
            }

            /// Whether a tenant may call it.
            pub const fn scope(self) -> Scope {
                match self { $(Self::$method => Scope::$scope,)* }
            }

            /// Its class. For `UpdateGroup`, see also [`Class::of_group_action`].
            pub const fn class(self) -> Class {
                match self { $(Self::$method => Class::$class,)* }
            }

            /// Where a caller sends it.
            pub const fn route(self) -> Route {
                match self { $(Self::$method => Route::$route,)* }
            }

            /// Whether its response is a stream.
            pub const fn streams(self) -> bool {
                match self { $(Self::$method => $streams,)* }
            }

            /// The repeated fields of its request.
            pub const fn request_shape(self) -> &'static Shape {
                match self { $(Self::$method => <crate::pb::$request as Shaped>::SHAPE,)* }
            }
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/methods.rs"));

impl Method {
    /// The method at a path such as `/seatgrid.v1.Inventory/Hold`.
    pub fn of_path(path: &str) -> Option<Self> {
        let (service, method) = path.strip_prefix("/seatgrid.v1.")?.split_once('/')?;
        Self::of_rpc(service, method)
    }

    /// The largest request message that a node accepts for it, in bytes.
    pub const fn max_request_bytes(self) -> usize {
        match self {
            Self::RestoreTrip => MAX_RESTORE_STEP_BYTES,
            _ => MAX_REQUEST_BYTES,
        }
    }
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
