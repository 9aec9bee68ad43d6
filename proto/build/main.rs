//! Compiles the `.proto` files without protoc, saves their descriptors for gRPC reflection, and
//! generates the tables of methods and commands from their options.

mod commands;
mod methods;
mod shapes;
mod spec;

use std::{env, fs, path::PathBuf};

use prost::Message as _;

const FILES: &[&str] = &[
    "seatgrid/v1/types.proto",
    "seatgrid/v1/inventory.proto",
    "seatgrid/v1/changes.proto",
    "seatgrid/v1/monitoring.proto",
    "seatgrid/v1/scrubber.proto",
    "seatgrid/v1/management.proto",
    "seatgrid/v1/waitlist.proto",
    "seatgrid/v1/bundles.proto",
    "seatgrid/v1/seasons.proto",
    "seatgrid/v1/parts.proto",
    "seatgrid/v1/feed.proto",
    "seatgrid/v1/backup.proto",
    "seatgrid/v1/restore.proto",
    "seatgrid/v1/cluster.proto",
    "seatgrid/v1/membership.proto",
    "seatgrid/v1/control.proto",
    "seatgrid/v1/faults.proto",
    "seatgrid/v1/clock.proto",
    "seatgrid/v1/peer.proto",
    "seatgrid/v1/security.proto",
];

/// Large, rare fields. Boxing them keeps every element of a command or reply list small.
const LARGE: &[&str] = &[
    ".seatgrid.v1.PipelineCommand.command.open_trip",
    ".seatgrid.v1.PipelineReply.reply.problem",
    ".seatgrid.v1.PipelineReply.reply.hold",
    ".seatgrid.v1.EnquiryResult.result.problem",
    ".seatgrid.v1.FeedChange.definition",
    ".seatgrid.v1.FeedChange.exchange",
    ".seatgrid.v1.GetHoldResponse.exchange",
    ".seatgrid.v1.Layout.geometry",
    ".seatgrid.v1.Layout.file",
    ".seatgrid.v1.Problem.layout_file",
    ".seatgrid.v1.GetTripResponse.geometry",
    ".seatgrid.v1.HoldResponse.places",
    ".seatgrid.v1.ExtendResponse.places",
    ".seatgrid.v1.BeginPaymentResponse.places",
    ".seatgrid.v1.ConfirmResponse.places",
    ".seatgrid.v1.CancelResponse.places",
    ".seatgrid.v1.SwapResponse.places",
    ".seatgrid.v1.TransferResponse.places",
    ".seatgrid.v1.JoinWaitlistResponse.places",
    ".seatgrid.v1.HoldPlaces.ride",
    ".seatgrid.v1.GetHoldResponse.ride",
    ".seatgrid.v1.Change.ride",
    ".seatgrid.v1.Move.new_ride",
];

/// Traits that the SDK promises, and that prost does not derive for these messages by itself.
const DERIVES: &[(&str, &str)] = &[
    (".seatgrid.v1.Ride", "Eq, Hash"),
    (".seatgrid.v1.Change", "Eq, Hash"),
    (".seatgrid.v1.UpdateTripResponse", "Copy"),
    (".seatgrid.v1.CancelTripResponse", "Copy"),
    (".seatgrid.v1.DeleteTripResponse", "Copy"),
    (".seatgrid.v1.SetChannelResponse", "Copy"),
    (".seatgrid.v1.SetClassResponse", "Copy"),
    (".seatgrid.v1.SetClassesResponse", "Copy"),
    (".seatgrid.v1.LeaveWaitlistResponse", "Copy"),
];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=proto");
    println!("cargo:rerun-if-changed=build");
    let mut compiler = protox::Compiler::new(["proto"])?;
    compiler.include_source_info(true).include_imports(true).open_files(FILES)?;
    let descriptors = compiler.file_descriptor_set();
    let out = PathBuf::from(env::var("OUT_DIR")?);
    fs::write(out.join("seatgrid_descriptor.bin"), descriptors.encode_to_vec())?;
    // Only the pool has the custom options.
    let pool = compiler.descriptor_pool();
    let specs = spec::read_all(&pool)?;
    fs::write(out.join("methods.rs"), methods::table(&specs))?;
    fs::write(out.join("commands.rs"), commands::table(&specs, &pool))?;
    fs::write(out.join("shapes.rs"), shapes::of_requests(&pool))?;
    let generate = || LARGE.iter().fold(tonic_prost_build::configure(), |all, one| all.boxed(one));
    DERIVES
        .iter()
        .fold(generate(), |all, (one, traits)| {
            all.type_attribute(one, format!("#[derive({traits})]"))
        })
        .extern_path(".seatgrid.v1.Receipt", "crate::pb::Receipt")
        .build_server(false)
        .bytes(".seatgrid.v1")
        .skip_debug([".seatgrid.v1.CreateTokenResponse"])
        .compile_fds(descriptors.clone())?;
    let clients = out.join("seatgrid.v1.rs");
    let call = "crate::codec::unary::call(&mut self.inner, ";
    fs::write(&clients, fs::read_to_string(&clients)?.replace("self.inner.unary(", call))?;
    // Servers are generated separately because they use a custom codec.
    let servers = out.join("servers");
    fs::create_dir_all(&servers)?;
    generate()
        .build_client(false)
        .extern_path(".seatgrid.v1", "crate::pb")
        .extern_path(".seatgrid.v1.PipelineRequest", "crate::pipeline::Commands")
        .extern_path(".seatgrid.v1.PipelineResponse", "crate::pipeline::Replies")
        .codec_path("crate::codec::ServerCodec")
        .out_dir(servers)
        .compile_fds(descriptors)?;
    Ok(())
}
