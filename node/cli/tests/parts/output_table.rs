//! Tests of `output/table.rs`.

use muster_cli::test_support::output_table::Layout;

fn rendered(width: Option<u16>) -> String {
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

#[test]
fn a_huge_cell_is_whole_in_a_pipe_and_has_ten_lines_on_a_terminal() {
    let huge = "x ".repeat(50_000) + "\x1b[2J";
    let rows = [vec!["a".to_owned(), huge]];
    let piped = Layout::default().render(&[], &rows);
    assert_eq!(piped, format!("a  {} [2J\n", "x ".repeat(50_000)));

    let narrow = Layout {
        width: Some(40),
        ..Layout::default()
    };
    let shown = narrow.render(&[], &rows);
    assert_eq!(shown.lines().count(), 10, "{shown}");
    assert!(shown.ends_with("…\n"), "{shown}");
    assert!(
        shown.lines().all(|line| line.chars().count() <= 40),
        "{shown}"
    );
}

#[test]
fn a_list_is_broken_between_its_items() {
    let rows = [vec![
        "a".to_owned(),
        "52:54:00:00:00:01,52:54:00:00:00:02".to_owned(),
    ]];
    let narrow = Layout {
        width: Some(30),
        ..Layout::default()
    };
    assert_eq!(
        narrow.render(&[], &rows),
        "a  52:54:00:00:00:01\n   52:54:00:00:00:02\n"
    );
}

#[test]
fn an_address_is_broken_only_if_that_makes_the_table_fit() {
    let rows = [["n1", "192.168.100.200", "the disk is slow to sync"]
        .map(str::to_owned)
        .to_vec()];
    let shown = |width| {
        let narrow = Layout {
            width: Some(width),
            ..Layout::default()
        };
        narrow.render(&["NAME", "ADDRESS", "TRANSFERS"], &rows)
    };
    for (width, is_whole, fits) in [(34, true, true), (26, false, true), (20, true, false)] {
        let shown = shown(width);
        assert!(shown.contains("TRANSFERS"), "{shown}");
        assert_eq!(shown.contains("192.168.100.200"), is_whole, "{shown}");
        let widest = shown.lines().map(str::len).max().unwrap();
        assert_eq!(widest <= width.into(), fits, "{shown}");
    }
}
