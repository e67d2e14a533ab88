//! Tests of `file_text.rs`.

use muster_cli::test_support::file_text::secret;

#[test]
fn a_password_is_what_was_typed_whatever_program_saved_it() {
    let scratch = tempfile::tempdir().unwrap();
    let path = scratch.path().join("password");
    let typed = "\u{feff}größer \r\n";
    let units = typed.encode_utf16();
    for bytes in [
        typed.as_bytes().to_vec(),
        units.flat_map(u16::to_le_bytes).collect::<Vec<_>>(),
    ] {
        std::fs::write(&path, bytes).unwrap();
        assert_eq!(secret(&path).unwrap(), "größer ");
    }
    std::fs::write(&path, b"gr\xf6\xdfer").unwrap();
    assert!(
        secret(&path)
            .unwrap_err()
            .to_string()
            .contains("password:1: this is not UTF-8")
    );
}
