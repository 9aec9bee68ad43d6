//! The build refuses a method whose option is incomplete, and names it.

// The rest of the build script reads the other fields.
#[allow(dead_code)]
#[path = "../build/spec.rs"]
mod spec;

use protox::file::{
    ChainFileResolver, File, FileResolver, GoogleFileResolver, IncludeFileResolver,
};

/// The source of `new.proto`.
struct NewFile(String);

impl FileResolver for NewFile {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        match name {
            "new.proto" => File::from_source(name, &self.0),
            _ => Err(protox::Error::file_not_found(name)),
        }
    }
}

/// Reads a service `Management` with one RPC, as the build script does.
fn read(request: &str, body: &str) -> Result<Vec<spec::Spec>, String> {
    let mut files = ChainFileResolver::new();
    files.add(NewFile(format!(
        r#"syntax = "proto3";
        package seatgrid.v1;
        import "seatgrid/v1/types.proto";
        service Management {{ rpc Repaint({request}) returns (Position) {{ {body} }} }}"#
    )));
    files.add(IncludeFileResolver::new(concat!(env!("CARGO_MANIFEST_DIR"), "/proto").into()));
    files.add(GoogleFileResolver::new());
    let mut compiler = protox::Compiler::with_file_resolver(files);
    compiler.open_file("new.proto").expect("the file is valid");
    spec::read_all(&compiler.descriptor_pool())
}

fn option(fields: &str) -> String {
    format!("option (method) = {{ {fields} }};")
}

#[track_caller]
fn assert_refused(request: &str, body: &str, why: &str) {
    let name = "seatgrid.v1.Management.Repaint";
    let expected = format!("new.proto: the method {name} {why}; see MethodSpec in types.proto");
    assert_eq!(read(request, body).err(), Some(expected));
}

#[test]
fn a_method_without_a_role_is_refused_by_name() {
    assert_refused("Position", "", "has no role");
    assert_refused("Position", &option("scope: TENANT, retry: READ"), "has no role");
}

#[test]
fn the_scope_and_the_retry_class_have_no_default() {
    assert_refused("Position", &option("role: READER, retry: READ"), "has no scope");
    assert_refused("Position", &option("role: READER, scope: TENANT"), "has no retry class");
}

#[test]
fn a_change_of_a_trip_needs_a_command_label() {
    let body = option("role: BOOKING, scope: TENANT, retry: ID");
    assert_refused("Position", &body, "has no command label");
}

#[test]
fn an_upload_cannot_be_audited() {
    let body = option("role: OPS, scope: WHOLE_CLUSTER, retry: ID, audit: TRIPS_LOG");
    let why = "streams its requests, so the audit log cannot record it";
    assert_refused("stream Position", &body, why);
}

#[test]
fn the_zero_value_of_an_enum_counts_as_stated() {
    let body = option(r#"role: NODE, scope: WHOLE_CLUSTER, retry: ONCE, command: "repaint""#);
    let specs = read("Position", &body).expect("the option is complete");
    assert_eq!(specs[0].roles, ["NODE"]);
    assert_eq!((&*specs[0].scope, &*specs[0].retry), ("WHOLE_CLUSTER", "ONCE"));
}
