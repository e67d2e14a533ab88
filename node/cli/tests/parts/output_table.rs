//! Tests of `output/table.rs`.

use muster_cli::test_support::output_table::Layout;

fn rendered(width: Option<usize>) -> String {
    let rows = [
        ["東京", "-", "Memory errors were detected on DIMM A3"],
        ["e\u{301}", "-", "two\nlines"],
    ];
    let rows = rows.map(|row| row.map(str::to_owned).to_vec());
    Layout {
        width,
        ..Layout::default()
    }
    .render(&["A", "B", "MESSAGE"], &rows)
}

#[test]
fn a_pipe_gets_each_row_whole_on_one_line() {
    assert_eq!(
        rendered(None),
        "A     B  MESSAGE\n東京  -  Memory errors were detected on DIMM A3\ne\u{301}     -  two lines\n"
    );
}

#[test]
fn a_narrow_terminal_loses_empty_columns_and_no_word() {
    assert_eq!(
        rendered(Some(28)),
        "A     MESSAGE\n東京  Memory errors were\n      detected on DIMM A3\ne\u{301}     two lines\n"
    );
}
