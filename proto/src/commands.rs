//! The command table: one row per command on a trip, shared by the node, the actors and the SDK.
//!
//! `build/commands.rs` writes the rows, from the RPCs whose option has a `command`. A row has the
//! command's name, its label in metrics and traces, its roles and scope, and its [`Retry`] rule.
//! These parts are optional:
//!
//! - `pipeline(id, target)`: a pipeline carries it. `id` is the field with its idempotency key, and
//!   `target` the field with the existing hold or block that it acts on.
//! - `receipt(…)`: the node's handler and the SDK's method are generated.

use crate::methods::{Role, Scope};

/// What a retry of a command does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// It gets the first outcome.
    Replay,
    /// It runs again, which is safe.
    Rerun,
    /// There is none: the command is shard maintenance, and no client waits for it.
    Never,
}

macro_rules! commands {
    ($(
        $name:ident $label:literal [$($role:ident)*] $scope:ident $retry:ident
        $(pipeline($id:ident $(, $target:ident)?))?
        $(receipt($(#[$doc:meta])+ $method:ident($request:ident) -> $response:ident))?;
    )*) => {
        /// A row of the command table. Its number is never stored or sent.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum CommandKind {
            $($name,)*
        }

        impl CommandKind {
            /// All rows, in order.
            pub const ALL: &[Self] = &[$(Self::$name),*];

            /// The label of each row. Rows may share one.
            pub const LABELS: &[&str] = &[$($label),*];

            /// Its name in metrics and traces.
            pub const fn label(self) -> &'static str {
                Self::LABELS[self as usize]
            }

            /// A client needs one of these roles to send it. Empty if no client may.
            #[inline]
            pub const fn roles(self) -> &'static [Role] {
                match self { $(Self::$name => &[$(Role::$role),*],)* }
            }

            /// Whether a tenant may send it.
            #[inline]
            pub const fn scope(self) -> Scope {
                match self { $(Self::$name => Scope::$scope,)* }
            }

            /// What a retry does.
            #[inline]
            pub const fn retry(self) -> Retry {
                match self { $(Self::$name => Retry::$retry,)* }
            }
        }

        #[doc(hidden)]
        impl crate::pb::pipeline_command::Command {
            /// Its row. An enquiry has none of its own, and counts as the other read.
            #[inline]
            pub fn kind(&self) -> CommandKind {
                // Naming `$id` selects the rows that have a `pipeline` part.
                match self {
                    $($(Self::$name(r) => { let _ = r.$id; CommandKind::$name })?)*
                    Self::Enquire(_) => CommandKind::GetHold,
                }
            }

            /// The trip that it is for, or the first trip of an enquiry.
            #[inline]
            pub fn trip_id(&self) -> &str {
                match self {
                    $($(Self::$name(r) => { let _ = r.$id; &r.trip_id })?)*
                    Self::Enquire(r) => r.items.first().map_or("", |item| &item.trip_id),
                }
            }

            /// Its own id, and that of the existing hold or block that it acts on.
            #[inline]
            pub fn ids(&self) -> (&bytes::Bytes, Option<&bytes::Bytes>) {
                static NO_ID: bytes::Bytes = bytes::Bytes::new();
                match self {
                    $($(Self::$name(r) => (&r.$id, None$(.or(Some(&r.$target)))?),)?)*
                    Self::Enquire(_) => (&NO_ID, None),
                }
            }

            /// Like [`Self::ids`], for changing them. `None` for an enquiry.
            pub fn ids_mut(&mut self) -> Option<(&mut bytes::Bytes, Option<&mut bytes::Bytes>)> {
                match self {
                    $($(Self::$name(r) => Some((&mut r.$id, None$(.or(Some(&mut r.$target)))?)),)?)*
                    Self::Enquire(_) => None,
                }
            }
        }

        /// Calls the macro `$each` for every row that has a `receipt` part.
        #[doc(hidden)]
        #[macro_export]
        macro_rules! receipt_commands {
            ($each:ident) => {
                $($($each! { $(#[$doc])+ $name: $method($request) -> $response })?)*
            };
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/commands.rs"));
