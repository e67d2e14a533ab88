//! Tests of `jobs/exec.rs`.

use clap::Parser as _;
use muster_cli::test_support::jobs_exec::{ExecOutcome, exit_code, grouped, verdict};
use muster_cli::{Cli, CliError, Command};
use muster_types::jobs::AttemptResult;

fn on(machine: &str, message: &str, output: &str) -> ExecOutcome {
    ExecOutcome {
        machine: machine.to_owned(),
        done: message.is_empty(),
        message: message.to_owned(),
        output: output.to_owned(),
        ..ExecOutcome::default()
    }
}

#[test]
fn equal_outputs_stand_together_and_failures_last() {
    let all = [
        on("a", "exit code 1", "x\n"),
        on("b", "", "x\n"),
        on("c", "", "other"),
        on("d", "", "x\n"),
    ];
    let expected = "== b, d (2)\nx\n== c\nother\n== a: exit code 1\nx\n";
    assert_eq!(grouped(&all), expected);
    assert!(matches!(verdict(&all), Err(CliError::PartlyDone(_))));
    assert!(matches!(verdict(&all[..1]), Err(CliError::Failed(_))));
    assert!(verdict(&all[1..]).is_ok());
}

#[test]
fn only_a_command_that_has_ended_by_itself_has_an_exit_code() {
    for (outcome, sent, code) in [
        ("done", None, Some(0)),
        ("failed", Some(127), Some(127)),
        ("failed", None, None),
    ] {
        let result = serde_json::json!({"outcome": outcome, "exit_code": sent});
        let result: AttemptResult = muster_cli::test_support::requests::read(&result).unwrap();
        assert_eq!(exit_code(&result), code, "{outcome}");
    }
}

#[test]
fn flags_after_the_dashes_belong_to_the_command() {
    let words = "muster exec m1 m2 -- ls -l -o --timeout".split(' ');
    let Command::Exec(options) = Cli::try_parse_from(words).unwrap().command else {
        panic!("this is another command");
    };
    assert_eq!(options.words, ["ls", "-l", "-o", "--timeout"]);
    assert_eq!(options.timeout.0, None);
    for wrong in ["muster exec -- uptime", "muster exec m1 uptime"] {
        assert!(Cli::try_parse_from(wrong.split(' ')).is_err(), "{wrong}");
    }
}
