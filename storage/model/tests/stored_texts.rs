//! The texts that belong to the stored format.

use muster_model::stored_texts::{IN_CLEANUP, INSTALL_RUNS, RESTORED, exit_code_in, exit_message};

#[test]
fn the_texts_are_those_in_stored_rows() {
    assert_eq!(INSTALL_RUNS, "whose install is running");
    assert_eq!(IN_CLEANUP, "in the clean-up, ");
    assert_eq!(RESTORED, "the cluster was restored");
    assert_eq!(exit_message(127), "exit code 127");
    assert_eq!(exit_code_in("exit code 127: no such file"), Some(127));
    assert_eq!(exit_code_in("signal 9"), None);
}
