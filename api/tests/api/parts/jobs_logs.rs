//! Tests of `rest/jobs/logs.rs`.

use muster_api::test_support::jobs_logs::{plain, whole_part};

#[test]
fn a_log_in_pieces_reads_as_the_whole_one() {
    let log = "\x1b[1;32mgrün\x1b[0m\r\n10%\r20%\x07 \u{9b}€\n".as_bytes();
    assert_eq!(plain(log), "grün\n10%\n20% €\n");
    for cut in 0..log.len() {
        let (first, rest) = log.split_at(whole_part(&log[..cut], true));
        assert_eq!(plain(first) + &plain(rest), plain(log), "{cut}");
    }
}
