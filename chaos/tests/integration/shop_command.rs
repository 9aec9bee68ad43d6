//! Tests of `shop` that need no `seatgrid` binary. CI also runs its plan `short`.

use std::process::Command;

#[test]
fn bad_arguments_name_their_cause() {
    let folder = tempfile::tempdir().unwrap();
    for (arguments, cause) in [
        ("--plan missing", "shop --list"),
        ("--binary missing", "no binary at missing"),
        ("--duration soon", "such as 90s"),
        ("--mutant none", "accepts-old-peers"),
        ("--sqlite --keep . --binary /bin/false", "the shop did not start: node"),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_seatgrid-chaos"));
        command.current_dir(&folder).arg("shop").args(arguments.split(' '));
        let output = command.output().unwrap();
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(2) && error.contains(cause), "{arguments}: {error}");
    }
}
