//! Generates the rows of the method table in `src/methods.rs`, and the list of audited methods.

use heck::{ToSnakeCase as _, ToUpperCamelCase as _};

use crate::spec::Spec;

pub(crate) fn table(specs: &[Spec]) -> String {
    let rows: String = specs.iter().map(row).collect();
    let audited: String = specs.iter().filter_map(audited_row).collect();
    format!(
        "methods! {{\n{rows}}}

/// Calls the macro `$all` with a row for each audited method.
#[doc(hidden)]
#[macro_export]
macro_rules! audited_methods {{
    ($all:ident) => {{ $all! {{\n{audited}}} }};
}}
"
    )
}

/// The columns that methods and commands share, such as `[Booking] Tenant`.
pub(crate) fn access(spec: &Spec) -> String {
    let roles = Vec::from_iter(spec.roles.iter().map(|role| role.to_upper_camel_case()));
    format!("[{}] {}", roles.join(" "), spec.scope.to_upper_camel_case())
}

/// For example `Inventory Hold [Booking] Tenant Id AnyNode false HoldRequest;`.
fn row(spec: &Spec) -> String {
    let service = spec.rpc.parent_service().name();
    let name = spec.rpc.name();
    let access = access(spec);
    let class = spec.retry.to_upper_camel_case();
    let route = spec.route.to_upper_camel_case();
    let streams = spec.rpc.is_server_streaming();
    let request = spec.rpc.input().name().to_owned();
    format!("    {service} {name} {access} {class} {route} {streams} {request};\n")
}

/// For example `DeleteTrip Trips delete_trip(DeleteTripRequest);`, where `Trips` is an `AuditLog`.
fn audited_row(spec: &Spec) -> Option<String> {
    let log = spec.audit.as_ref()?.trim_end_matches("_LOG").to_upper_camel_case();
    let name = spec.rpc.name();
    let function = name.to_snake_case();
    Some(format!("    {name} {log} {function}({});\n", spec.rpc.input().name()))
}
