//! Generates the rows of the command table in `src/commands.rs`.

use heck::{ToSnakeCase as _, ToUpperCamelCase as _};
use protox::prost_reflect::{DescriptorPool, Kind, MessageDescriptor};

use crate::methods::access;
use crate::spec::Spec;

/// The rows of the commands that have no RPC, because nodes propose them.
const WITHOUT_RPC: &str = r#"
    Expire "expire" [] Tenant Never;
    Forget "forget" [] Tenant Never;
    ArchiveIfDue "delete_trip" [InventoryAdmin] Tenant Never;
    BundleStep "bundle_step" [InventoryAdmin] Tenant Rerun;
    PauseSales "pause_sales" [InventoryAdmin] Tenant Rerun;
"#;

pub(crate) fn table(specs: &[Spec], pool: &DescriptorPool) -> String {
    let pipeline = pool.get_message_by_name("seatgrid.v1.PipelineCommand");
    let pipeline = pipeline.expect("inventory.proto declares it");
    let mut rows = String::new();
    let mut inventory_labels = Vec::new();
    for spec in specs {
        let Some(label) = &spec.command else { continue };
        let name = spec.rpc.name();
        let columns = format!("{} {}", access(spec), retry_rule(spec));
        for label in &spec.logged_as {
            rows += &format!("    {} {label:?} {columns};\n", label.to_upper_camel_case());
        }
        let pipeline = pipeline_part(spec, &pipeline);
        let receipt = receipt_part(spec);
        rows += &format!("    {name} {label:?} {columns}{pipeline}{receipt};\n");

        if spec.rpc.parent_service().name() == "Inventory" && spec.retry != "READ" {
            match spec.logged_as.as_slice() {
                [] => inventory_labels.push(label),
                logged => inventory_labels.extend(logged),
            }
        }
    }
    format!(
        "commands! {{\n{rows}{WITHOUT_RPC}}}

/// The labels of the `Inventory` commands that reach the log.
pub const INVENTORY_LABELS: &[&str] = &{inventory_labels:?};
"
    )
}

/// A command that is safe to run again needs no stored outcome.
fn retry_rule(spec: &Spec) -> &'static str {
    match spec.retry.as_str() {
        "READ" | "PRECONDITION" => "Rerun",
        _ => "Replay",
    }
}

/// Names the id fields of a request that `PipelineCommand` can carry.
fn pipeline_part(spec: &Spec, pipeline: &MessageDescriptor) -> String {
    let request = spec.rpc.input();
    if !pipeline.fields().any(|field| field.kind() == Kind::Message(request.clone())) {
        return String::new();
    }
    // The first is the request's own id. A second one names what the command acts on.
    let ids = ["command_id", "hold_id", "block_id"].into_iter();
    let ids = Vec::from_iter(ids.filter(|id| request.get_field_by_name(id).is_some()));
    format!(" pipeline({})", ids.join(", "))
}

/// The signature of the generated functions. The comment of the RPC documents them.
fn receipt_part(spec: &Spec) -> String {
    if !spec.receipt {
        return String::new();
    }
    let rpc = &spec.rpc;
    let file = rpc.parent_file();
    let source = file.file_descriptor_proto().source_code_info.as_ref();
    let location = source.and_then(|it| it.location.iter().find(|it| it.path == rpc.path()));
    let comment = location.map_or("", |it| it.leading_comments());
    let function = rpc.name().to_snake_case();
    let (request, response) = (rpc.input(), rpc.output());
    format!(" receipt(#[doc = {comment:?}] {function}({}) -> {})", request.name(), response.name())
}
