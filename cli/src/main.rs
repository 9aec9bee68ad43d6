//! The `seatgrid` command.

// Some helpers serve only optional commands.
#![cfg_attr(not(all(feature = "bench", feature = "edge")), allow(dead_code))]

mod args;
mod base;
mod changes;
mod context;
mod developer;
mod dispatch;
#[cfg(feature = "gateway")]
mod edge_commands;
mod health;
mod help;
mod operator;
mod process;
#[cfg(test)]
#[cfg(all(feature = "bench", feature = "edge"))]
mod reference;
mod seller;
#[cfg(feature = "gateway")]
mod shop;
mod subject;

use std::ffi::{OsStr, OsString};
use std::process::ExitCode;

use clap::FromArgMatches as _;
use clap::error::ErrorKind;
// Cargo.toml says why these are dependencies.
use {anyhow as _, protox as _};

use crate::args::{Cli, Command};
use crate::base::failure::Failure;
use crate::base::output::Output;
use crate::context::Context;
use crate::operator::feed::FeedCommand;
use crate::subject::Subject;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    // First, because parsing the arguments already touches much of the heap.
    let small_pages = crate::process::huge_pages::Suspended::begin();
    let words = help::rewrite_help_command(std::env::args_os().collect());
    let (cli, subject) = match parse(&words) {
        Ok(parsed) => parsed,
        Err(error) => return report_parse_error(&words, error),
    };
    let output = cli.global.output;
    match start(cli, subject, small_pages) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            output.report(&failure);
            failure.exit_code()
        }
    }
}

fn parse(words: &[OsString]) -> Result<(Cli, Option<Subject>), clap::Error> {
    let matches = help::command().try_get_matches_from(words)?;
    Ok((Cli::from_arg_matches(&matches)?, Subject::of(&matches)))
}

/// Reports a parse error, or prints help or the version.
fn report_parse_error(words: &[OsString], error: clap::Error) -> ExitCode {
    let output = if asks_for_json(words) { Output::Json } else { Output::Table };
    // clap prints the help for a missing command only if no option is set, and it counts
    // variables such as SEATGRID_ENDPOINTS as options.
    if error.kind() == ErrorKind::MissingSubcommand
        && output == Output::Table
        && let Some(help) = short_help(words)
    {
        eprint!("{help}");
        return Failure::from(error).exit_code();
    }
    let failure = match words.iter().skip(1).find(|word| word.to_str().is_none()) {
        // clap does not identify the offending argument.
        Some(word) if error.kind() == ErrorKind::InvalidUtf8 => {
            let message = format!("the argument {word:?} is not UTF-8");
            Failure::usage(message)
                .hint("ids and names must be UTF-8; only paths may contain other bytes")
        }
        _ if let Some(failure) = crate::base::features::missing_command(&error) => failure,
        _ if !error.use_stderr() || output == Output::Table => error.exit(),
        _ => Failure::from(error),
    };
    output.report(&failure);
    failure.exit_code()
}

/// What `-h` prints after these arguments.
fn short_help(words: &[OsString]) -> Option<String> {
    let mut words = words.to_vec();
    words.push("-h".into());
    let reply = help::command().try_get_matches_from(words).err()?;
    (reply.kind() == ErrorKind::DisplayHelp).then(|| reply.render().to_string())
}

/// Detects a request for JSON output in arguments that failed to parse.
fn asks_for_json(words: &[OsString]) -> bool {
    let is = |word: &OsString, texts: &[&str]| texts.iter().any(|text| word == OsStr::new(text));
    let joined = ["-ojson", "-o=json", "--output=json"];
    words.iter().any(|word| is(word, &joined))
        || words.windows(2).any(|pair| is(&pair[0], &["-o", "--output"]) && is(&pair[1], &["json"]))
}

fn start(
    cli: Cli,
    subject: Option<Subject>,
    mut small_pages: Option<crate::process::huge_pages::Suspended>,
) -> Result<(), Failure> {
    if cli.command.starts_servers() {
        drop(small_pages.take());
    }
    #[cfg(feature = "bench")]
    if let Command::BenchNullServer { port, grpc, durable, follower } = cli.command {
        use benches::systems::{bare_quorum, null, null_call};
        return Ok(match (grpc, durable) {
            (true, _) => null_call::serve_forever(port),
            (_, true) => bare_quorum::serve_forever(port, follower),
            _ => null::serve_forever(port),
        }?);
    }
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let threads = match &cli.command {
        Command::Node(args) => args.workers(),
        #[cfg(feature = "bench")]
        Command::Bench(_) | Command::Capacity(_) => Some(benches::load_driver::threads()),
        _ => None,
    };
    if let Some(threads) = threads {
        builder.worker_threads(threads.get());
    }
    if matches!(cli.command, Command::Node(_)) {
        builder.on_thread_start(crate::process::scheduling::wake_without_preempting);
    }
    let runtime = builder.enable_all().build()?;
    // A node decides this itself, because its reserve needs huge pages from the start.
    if let Some(small_pages) = small_pages.take_if(|_| !matches!(cli.command, Command::Node(_))) {
        runtime.spawn(small_pages.until_large());
    }
    let context = Context::from(cli.global);
    let finished = runtime.block_on(async {
        match cli.command {
            // These commands handle shutdown signals themselves.
            Command::Dev(args) => crate::developer::dev::run(&context, args).await,
            Command::Node(args) => {
                crate::operator::cluster::node::run(&context, args, small_pages).await
            }
            #[cfg(feature = "gateway")]
            Command::Gateway(command) if command.handles_signals() => {
                edge_commands::run(&context, command).await
            }
            Command::Load(args) => crate::developer::load::run(&context, args).await,
            Command::Feed(command @ FeedCommand::Tail(_)) => {
                crate::operator::feed::run(&context, command).await
            }
            command => tokio::select! {
                // Install the signal handler first, so that child servers are always stopped.
                biased;
                () = node::shutdown_signal(false) => Err(Failure::interrupted()),
                finished = dispatch::run(&context, command) => finished,
            },
        }
    });
    let finished = finished.map_err(|failure| runtime.block_on(context.diagnose(failure)));
    let finished = finished.map_err(|failure| match subject {
        // An earlier failure is about the connection or a local file.
        Some(subject) if context.connected.get().is_some() => subject.name_in(failure),
        _ => failure,
    });
    // Background tasks, such as reconnects, must not delay exit.
    runtime.shutdown_timeout(std::time::Duration::from_millis(100));
    finished
}
