//! Expands the command table into `CommandKind`, accessors of pipeline commands and
//! `receipt_commands!`.

macro_rules! commands {
    ($(
        $name:ident $label:literal $access:ident $version:literal $retry:ident
        $(in $service:ident)?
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

            /// The command that an RPC runs. `service` is without its package.
            pub fn of_rpc(service: &str, method: &str) -> Option<Self> {
                match (service, method) {
                    $($((stringify!($service), stringify!($name)) => Some(Self::$name),)?)*
                    _ => None,
                }
            }

            /// Its name in metrics and traces.
            pub const fn label(self) -> &'static str {
                Self::LABELS[self as usize]
            }

            /// The permission that it needs.
            #[inline]
            pub const fn access(self) -> Access {
                match self { $(Self::$name => Access::$access,)* }
            }

            /// The cluster version that introduced it. Some of its fields may need a later one.
            #[inline]
            pub const fn cluster_version(self) -> u32 {
                match self { $(Self::$name => $version,)* }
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

pub(super) use commands;
