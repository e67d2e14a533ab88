//! Secrets stay out of logs.

#![allow(clippy::unwrap_used)]

use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_model::HIDDEN;
use muster_types::escapes::EscapeAudience;
use muster_types::mask::{LINE_MAX, Mask};

fn masked(secret: &str, writes: &[&[u8]]) -> String {
    let mut mask = Mask::of([secret]);
    let mut all = Vec::from_iter(writes.iter().flat_map(|it| mask.add(it)));
    all.extend(mask.finish());
    String::from_utf8(all).unwrap()
}

#[test]
fn a_secret_is_masked_wherever_a_write_ends() {
    for before in [0, LINE_MAX + 1] {
        let text = format!("{} seven-green-herons b", "a".repeat(before));
        for cut in before..text.len() {
            let (first, rest) = text.as_bytes().split_at(cut);
            assert!(
                masked("seven-green-herons", &[first, rest])
                    == text.replace("seven-green-herons", HIDDEN),
                "{cut}"
            );
        }
    }
}

#[test]
fn wrapped_base64_and_json_of_a_secret_are_masked() {
    let secret = String::from_iter((0..114).map(|it| char::from(b'!' + it % 90)));
    let encoded = BASE64_STANDARD.encode(&secret);
    let wrapped = format!("{}\n{}\n", &encoded[..76], &encoded[76..]);
    assert_eq!(
        masked(&secret, &[wrapped.as_bytes()]),
        "<secure>\n<secure>\n"
    );
    assert_eq!(masked("a\"b\\c", &[br#""a\"b\\c""#]), "\"<secure>\"");
}

#[test]
fn lines_and_base64_of_a_secret_are_masked() {
    assert_eq!(
        masked("first line\nsecond line\n", &[b"  second line\r\n"]),
        "  <secure>\r\n"
    );
    assert_eq!(masked("pin5", &[b"cGluNQ== cGluNQo="]), "<secure> <secure>");
    for before in ["", "a", "ab", "user:"] {
        let encoded = BASE64_STANDARD.encode(format!("{before}seven-green-herons\n"));
        let left = masked("seven-green-herons", &[encoded.as_bytes()]).replace(HIDDEN, "");
        assert!(left.len() <= before.len() * 2 + 8, "{left}");
    }
}

#[test]
fn a_secret_is_masked_as_common_programs_print_it() {
    let mask = Mask::of([r#"a b'c"&/ü$"#]);
    for (program, printed) in [
        ("set -x", r#"a b'\''c"&/ü$"#),
        ("printf %q", r#"a\ b\'c\"\&/ü\$"#),
        ("declare -p", r#"a b'c\"&/ü\$"#),
        ("YAML", r#"a b''c"&/ü$"#),
        ("repr of Python", r#"a b\'c"&/ü$"#),
        ("JSON of Python", r#"a b'c\"&/\u00fc$"#),
        ("JSON of Go", r#"a b'c\"\u0026/ü$"#),
        ("JSON of PHP", r#"a b'c\"&\/ü$"#),
        ("HTML", "a b&#39;c&quot;&amp;/ü$"),
        ("a URL", "a%20b%27c%22%26%2F%C3%BC%24"),
        ("a form", "a+b%27c%22%26%2F%C3%BC%24"),
        ("xxd -p", "612062276322262fc3bc24"),
    ] {
        assert_eq!(mask.text(printed), HIDDEN, "{program}");
    }
}

#[test]
fn the_password_in_a_json_secret_is_masked_but_not_its_user() {
    let mask = Mask::of([r#"{"user": "root", "password": "seven-green-herons"}"#]);
    assert_eq!(mask.text("root:seven-green-herons"), "root:<secure>");
}

#[test]
fn a_certificate_is_no_secret_because_it_begins_as_one_does() {
    let pem = |body| format!("-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n");
    let mask = Mask::of([pem("c2VjcmV0")]);
    assert!(mask.finds("c2VjcmV0") && !mask.finds(&pem("cHVibGlj")));
}

#[test]
fn covering_moves_no_byte() {
    let mut bytes = *b"a pin5 b ten-herons c";
    Mask::of(["pin5", "ten-herons"]).cover(&mut bytes);
    assert_eq!(&bytes, b"a **** b <secure>\0\0 c");
}

#[test]
fn a_short_secret_may_be_in_a_text_by_chance() {
    let mask = Mask::of(["admin", "nine-grey-cranes"]);
    assert!(!mask.finds_surely("/etc/kubernetes/admin.conf"));
    assert!(mask.finds_surely("--token nine-grey-cranes"));
}

const SECRET: &str = "seven-green-herons";

/// What programs put into the middle of a word.
const SEQUENCES: [&str; 11] = [
    "\x1b[01;31m\x1b[K",
    "\x1b[38:2::255:0:0m",
    "\x1b[?25l",
    "\x1b(B\x1b[m",
    "\x1b7",
    "\x1b]8;;file:///a/path/that/is/longer/than/every/form/of/the/secret\x1b\\",
    "\x1b]0;title\x07",
    "\x1bP+q544e\x1b\\",
    "\u{9b}1m",
    "\x0f",
    "\0",
];

fn shown(bytes: &[u8]) -> String {
    String::from_utf8_lossy(&EscapeAudience::Terminal.text(bytes)).into_owned()
}

/// The secret with a sequence after each of its characters but the last.
fn interleaved(sequence: &str) -> String {
    Vec::from_iter(SECRET.chars().map(String::from)).join(sequence)
}

#[test]
fn a_secret_with_escape_sequences_is_masked_wherever_a_write_ends() {
    let mut mask = Mask::of([SECRET]);
    for sequence in SEQUENCES {
        let line = format!("a {} b", interleaved(sequence));
        assert!(mask.finds(&line), "{sequence:?}");
        for cut in 0..line.len() {
            let (first, rest) = line.as_bytes().split_at(cut);
            let all = [mask.add(first), mask.add(rest), mask.finish()].concat();
            assert_eq!(shown(&all), "a <secure> b", "{sequence:?} {cut}");
        }
        let mut covered = line.into_bytes();
        mask.cover(&mut covered);
        assert_eq!(shown(&covered), "a <secure> b", "{sequence:?}");
    }
}

#[test]
fn a_line_that_is_passed_on_early_keeps_a_coloured_secret_back() {
    let before = "a".repeat(LINE_MAX);
    let secret = interleaved(SEQUENCES[0]);
    for cut in (1..secret.len()).step_by(23) {
        let (first, rest) = secret.split_at(cut);
        let all = masked(
            SECRET,
            &[before.as_bytes(), first.as_bytes(), rest.as_bytes()],
        );
        assert!(shown(all.as_bytes()) == before.clone() + HIDDEN, "{cut}");
    }
}

#[test]
fn all_of_a_secret_on_each_side_of_a_cut_is_in_doubt() {
    let mask = Mask::of([SECRET]);
    for sequence in SEQUENCES {
        let secret = interleaved(sequence);
        for cut in 0..secret.len() {
            let (first, rest) = secret.as_bytes().split_at(cut);
            let head = [&[b'a'; 100], first].concat();
            let tail = [rest, &[b'a'; 100]].concat();
            assert!(
                mask.in_doubt_at_end(&head) >= first.len(),
                "{sequence:?} {cut}"
            );
            assert!(
                mask.in_doubt_at_start(&tail) >= rest.len(),
                "{sequence:?} {cut}"
            );
        }
    }
}

#[test]
fn a_secret_is_masked_where_only_the_text_of_a_log_would_join_it() {
    for line in [
        "seven-\x1bgreen-herons",
        "\x1b]0;seven-\x1b[1mgreen-herons\x07",
    ] {
        let masked = masked(SECRET, &[line.as_bytes()]);
        assert!(!masked.contains("herons"), "{masked:?}");
    }
}

#[test]
fn the_colours_around_a_secret_stay() {
    let line = "\x1b[32mok\x1b[m \x1b[31mkey=seven\x1b[m\x1b[K-green-herons rest";
    let expected = "\x1b[32mok\x1b[m \x1b[31mkey=<secure>\x1b[m rest";
    assert_eq!(masked(SECRET, &[line.as_bytes()]), expected);
    let mut covered = line.as_bytes().to_vec();
    Mask::of([SECRET]).cover(&mut covered);
    covered.retain(|byte| *byte != 0);
    assert_eq!(covered, expected.as_bytes());
}
