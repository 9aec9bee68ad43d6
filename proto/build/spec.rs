//! Reads the option `(method)` of every RPC, and refuses one that is incomplete.

use protox::prost_reflect::{
    DescriptorPool, DynamicMessage, MethodDescriptor, ReflectMessage as _, Value,
};

/// The RPCs of these services that change something are commands on one trip.
const TRIP_SERVICES: [&str; 3] = ["Inventory", "Management", "Waitlist"];

/// An RPC and its `MethodSpec`. Enum values have their names of the `.proto` file.
pub(crate) struct Spec {
    pub(crate) rpc: MethodDescriptor,
    pub(crate) roles: Vec<String>,
    pub(crate) scope: String,
    pub(crate) retry: String,
    pub(crate) route: String,
    pub(crate) audit: Option<String>,
    pub(crate) command: Option<String>,
    pub(crate) logged_as: Vec<String>,
    pub(crate) receipt: bool,
}

/// The specs of all RPCs, in the order of the files. An error names the RPC.
pub(crate) fn read_all(pool: &DescriptorPool) -> Result<Vec<Spec>, String> {
    let extension = pool.get_extension_by_name("seatgrid.v1.method");
    let extension = extension.expect("types.proto declares the option");
    let mut specs = Vec::new();
    for service in pool.services() {
        for rpc in service.methods() {
            let options = rpc.options();
            let option = options.get_extension(&extension);
            let option = option.as_message().expect("the option is a message");
            let spec = read(&rpc, option).map_err(|why| {
                let (name, file) = (rpc.full_name(), rpc.parent_file());
                format!("{}: the method {name} {why}; see MethodSpec in types.proto", file.name())
            })?;
            specs.push(spec);
        }
    }
    Ok(specs)
}

fn read(rpc: &MethodDescriptor, option: &DynamicMessage) -> Result<Spec, &'static str> {
    let value = |field| values(option, field).pop();
    let roles = values(option, "role");
    if roles.is_empty() {
        return Err("has no role");
    }
    let spec = Spec {
        rpc: rpc.clone(),
        roles,
        scope: value("scope").ok_or("has no scope")?,
        retry: value("retry").ok_or("has no retry class")?,
        route: value("route").unwrap_or_else(|| "ANY_NODE".to_owned()),
        audit: value("audit"),
        command: value("command"),
        logged_as: values(option, "logged_as"),
        receipt: option.has_field_by_name("receipt"),
    };
    check(&spec)?;
    Ok(spec)
}

fn check(spec: &Spec) -> Result<(), &'static str> {
    let is_upload = spec.rpc.is_client_streaming();
    if is_upload && spec.audit.is_some() {
        return Err("streams its requests, so the audit log cannot record it");
    }
    // A stream of requests carries the commands of other RPCs.
    let is_of_trip = TRIP_SERVICES.contains(&spec.rpc.parent_service().name());
    let changes_trip = is_of_trip && spec.retry != "READ" && !is_upload;
    let needs_label = changes_trip || spec.receipt || !spec.logged_as.is_empty();
    if needs_label && spec.command.is_none() {
        return Err("has no command label");
    }
    Ok(())
}

/// The texts or enum names in a field. Empty if it is not set.
fn values(option: &DynamicMessage, name: &str) -> Vec<String> {
    let field = option.descriptor().get_field_by_name(name).expect("MethodSpec has the field");
    if !option.has_field(&field) {
        return Vec::new();
    }
    let text = |value: &Value| match value {
        Value::String(text) => text.clone(),
        _ => {
            let number = value.as_enum_number().expect("the field is a string or an enum");
            let found = field.kind().as_enum().and_then(|it| it.get_value(number));
            found.expect("the option names a value of the enum").name().to_owned()
        }
    };
    match &*option.get_field(&field) {
        Value::List(list) => list.iter().map(text).collect(),
        single => vec![text(single)],
    }
}
