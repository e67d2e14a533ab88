use serde_json::{Value, json};

use super::*;

fn values(bytes: &[u8]) -> Vec<Value> {
    let documents = documents(bytes).map_err(|faults| format!("{faults:?}"));
    documents.unwrap().into_iter().map(Value::from).collect()
}

/// Everything that is told, line by line.
fn told(bytes: impl AsRef<[u8]>) -> String {
    let faults = documents(bytes.as_ref()).unwrap_err();
    let lines = faults.iter().map(ToString::to_string);
    lines.collect::<Vec<_>>().join("\n")
}

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn files_are_read_whatever_program_saved_them() {
    let plain = "kind: machine\nname: größe\nlabels: {a: 😀}\n";
    let expected = [json!({"kind": "machine", "name": "größe", "labels": {"a": "😀"}})];
    let marked = format!("\u{feff}{plain}");
    for bytes in [
        plain.as_bytes().to_vec(),
        marked.clone().into_bytes(),
        plain.replace('\n', "\r\n").into_bytes(),
        plain.replace('\n', "\r").into_bytes(),
        format!("---\n{plain}...\n# end\n").into_bytes(),
        format!("--- # first\n\n---\n{marked}---\n").into_bytes(),
        plain.replace('\n', "  \n").into_bytes(),
        utf16(&marked, u16::to_le_bytes),
        utf16(&marked, u16::to_be_bytes),
    ] {
        let mut found = values(&bytes);
        found.retain(|value| !value.is_null());
        assert_eq!(found, expected, "{:?}", String::from_utf8_lossy(&bytes));
    }
}

#[test]
fn other_encodings_are_refused_at_the_first_bad_byte() {
    const NO_UTF_8: &str = "line 2: this is not UTF-8; save it as UTF-8";
    const NO_MARK: &str = "line 1: there is a 0 byte here, as in UTF-16 without a byte-order mark";
    for (bytes, expected) in [
        (
            &b"kind: machine\nname: gr\xf6\xdfe\nb: \xf6\n"[..],
            NO_UTF_8,
        ),
        (b"a: b\r\nc: b\x94se\r\n", NO_UTF_8),
        (b"a: b\rc: \xcf\xf0\xe8\xe2\xe5\xf2\r", NO_UTF_8),
        (b"a: \xef\xbf\xbd\nb: \xe2\x82", NO_UTF_8),
        (b"\xef\xbb\xbfa: b\nc: \xf6\n", NO_UTF_8),
        (&utf16("a: b\n", u16::to_le_bytes), NO_MARK),
        (&utf16("a: b\nc: größe\n", u16::to_be_bytes), NO_MARK),
        (b"\xff\xfe\0\0a\0\0\0", "line 1: this is UTF-32"),
        (b"a: b\nc\0:\0 \0d\0\n\0", "line 2: there is a 0 byte here"),
        (
            b"\xff\xfea\0:\0 \0\n\0\x00\xd8",
            "line 2: this is not UTF-16LE",
        ),
    ] {
        let told = told(bytes);
        assert!(told.contains(expected), "{told}");
    }
}

#[test]
fn what_is_written_twice_is_refused_with_both_lines() {
    let forgotten = "kind: machine\nname: a\nbootenv: x\nkind: machine\nname: b\nbootenv: y\n";
    let expected = "line 4: defined twice: `kind` (first on line 1), `name` (first on line 2), `bootenv` \
                    (first on line 3); is a `---` missing before a new object?";
    assert_eq!(told(forgotten), expected);
    for (text, expected) in [
        (
            "- name: a\n  name: b\n",
            "line 2: defined twice: `name` (first on line 1)",
        ),
        (
            "a:\n  b: 1\n  b: 1\n",
            "line 3: defined twice: `b` (first on line 2)",
        ),
        ("a: {b: 1, 'b': 2}\n", "line 1: defined twice: `b`; "),
        ("a: {1: x, \"1\": y}\n", "line 1: defined twice: `1`; "),
        (
            "{\"a\": 1,\n \"a\": 2}",
            "line 2: defined twice: `a` (first on line 1)",
        ),
        (
            "[{\"a\": {\"b\": 1,\n\"c\": 2, \"b\": 3}}]",
            "line 2: defined twice: `b` (first on line 1)",
        ),
        (
            "a: 1\na: 2\n---\nb: 1\nb: 2\n",
            "line 2: defined twice: `a` (first on line 1); is a `---` missing before a new object?\n\
             line 5: defined twice: `b`",
        ),
    ] {
        let told = told(text);
        assert!(told.starts_with(expected), "{told}");
    }
    let sent = json(b"{\"a\": 1,\n \"a\": 2}").unwrap_err();
    assert_eq!(sent.line, 2);
}

#[test]
fn json_is_read_with_all_that_json_may_have() {
    let text = "\u{feff}{\t\"name\":\t\"\\ud83d\\ude00 \\u00e4\\/\",\r\n\t\"n\": [1, -2, 1.5, 1e3, null, true]}";
    let expected = json!({"name": "😀 ä/", "n": [1, -2, 1.5, 1000.0, null, true]});
    assert_eq!(json(text.as_bytes()).unwrap(), expected);
    assert_eq!(values(text.as_bytes()), [expected]);
    // As `jq -c` writes them, and with what only YAML allows.
    assert_eq!(
        values(b"{\"a\": 1}\n{\"a\": 2}\n"),
        [json!({"a": 1}), json!({"a": 2})]
    );
    assert_eq!(
        values(b"// made today\n{\"a\":\n  // why\n 1}"),
        [json!({"a": 1})]
    );
    assert_eq!(values(b"{a: 1, \"b\": [2,],}"), [json!({"a": 1, "b": [2]})]);
    assert_eq!(
        values(b"# made by hand\n{\"a\": \"\\ud83d\\ude00\"}"),
        [json!({"a": "😀"})]
    );
    let told = told("{\"a\": 1,\n \"b\" 2}");
    assert_eq!(told, "line 2: expected `:`");
    assert!(json(b"{\"a\": 1} x").is_err() && json(b"").is_err());
}

#[test]
fn comments_and_last_commas_of_json_are_no_values() {
    let expected = json!({"a": {"b": 1, "c": "x // y, }"}, "d": [1, 2]});
    for text in [
        "{\"a\": {\"b\": 1, // why\n \"c\": \"x // y, }\"}, /* and\n why */ \"d\": [1, 2]}",
        "{\"a\": {\"b\": 1 // why\n, \"c\": \"x // y, }\",}, \"d\": [1, 2, # why\n],\n}\n// end",
        "// made by hand\r\n{\"a\": {\"b\": 1 /* why */, \"c\": \"x // y, }\"}, \"d\": [1, 2]}",
        "// made by hand\r{\"a\": {\"b\": 1, \"c\": \"x // y, }\"}, \"d\": [1, 2]}",
    ] {
        assert_eq!(
            values(text.as_bytes()),
            std::slice::from_ref(&expected),
            "{text}"
        );
    }
    // What is more than that is YAML, which has other comments.
    for text in ["{a: 1, // why\n b: 2}", "{a: 1, /* why */ b: 2}"] {
        assert!(
            told(text).ends_with("comments begin with `#` in YAML"),
            "{text}"
        );
    }
    assert_eq!(
        values(b"{share: //host/x, b: [//c]}"),
        [json!({"share": "//host/x", "b": ["//c"]})]
    );
}

#[test]
fn a_text_of_json_that_goes_on_in_the_next_line_is_refused() {
    for end in ["\n", "\r\n", "\r"] {
        let text = format!("{{\"a\": 1,{end}\"b\": \"#!/bin/sh{end}true\"}}");
        let told = told(&text);
        assert!(
            told.contains("a string continues on the next line"),
            "{told}"
        );
    }
    // In YAML that is one text.
    assert_eq!(values(b"{a: \"b\n  c\"}"), [json!({"a": "b c"})]);
}

#[test]
fn a_missing_space_after_a_name_is_told() {
    for text in ["a: {rack:r1}\n", "a: {b: 1, rack:r1, c: 2}\n"] {
        let expected = "line 1: a space is missing after the `:` in `rack:r1`";
        assert_eq!(told(text), expected, "{text}");
    }
    let text = "a: {'b:c', \"d:e\", f:g: , h:i: 1}\nb:\n  52:54:00:00:00:50:\n  x: 1\n";
    let expected = json!({"a": {"b:c": null, "d:e": null, "f:g": null, "h:i": 1},
        "b": {"52:54:00:00:00:50": null, "x": 1}});
    assert_eq!(values(text.as_bytes()), [expected]);
}

#[test]
fn what_is_no_text_is_called_what_it_is() {
    for (bytes, expected) in [
        (
            &b"PK\x03\x04\x14\0"[..],
            "a ZIP archive or an office document",
        ),
        (b"{\\rtf1\\ansi {\\fonttbl}", "a text with formatting (RTF)"),
        (b"\x1f\x8b\x08", "compressed (gzip)"),
        (b"<!DOCTYPE html>\n<html>", "HTML or XML"),
    ] {
        let told = told(bytes);
        assert!(told.starts_with("line 1: this is "), "{told}");
        assert!(told.contains(expected), "{told}");
    }
}

#[test]
fn halves_of_characters_are_put_together_in_quotes_only() {
    let text = "a: \"\\ud83d\\ude00 \\\\ud83d\"\nb: |\n  \\ud83d\\uDE00 \\\\ud83d\nc: \\ud83d\n";
    let expected = json!({"a": "😀 \\ud83d", "b": "\\ud83d\\uDE00 \\\\ud83d\n", "c": "\\ud83d"});
    assert_eq!(values(text.as_bytes()), [expected]);
    assert!(told("a: \"\\ud83d\"\n").starts_with("line 1: "));
}

#[test]
fn yaml_keeps_what_it_could_do() {
    let text = "
base: &base {one: 1, two: [a, b]}
list: &list
  - x
merged:
  <<: *base
  one: own
both:
  <<: [{a: 1}, {a: 2, b: 3}]
again: *list
text: |
  lines
    of text
folded: >-
  a
  b
plain: a
  b
tagged: [!!binary aGk=, !!set {x}, !!omap [x: 1], !!pairs [x: 1], !<tag:yaml.org,2002:str> 5]
";
    let expected = json!({"base": {"one": 1, "two": ["a", "b"]}, "list": ["x"],
        "merged": {"one": "own", "two": ["a", "b"]}, "both": {"a": 1, "b": 3}, "again": ["x"],
        "text": "lines\n  of text\n", "folded": "a b", "plain": "a b",
        "tagged": ["aGk=", {"x": null}, [{"x": 1}], [{"x": 1}], "5"]});
    assert_eq!(values(text.as_bytes()), [expected]);
}

#[test]
fn values_without_quotes_follow_yaml_1_2() {
    for (text, expected) in [
        ("", json!(null)),
        ("~", json!(null)),
        ("null", json!(null)),
        ("true", json!(true)),
        ("False", json!(false)),
        ("12", json!(12)),
        ("-12", json!(-12)),
        ("+12", json!(12)),
        ("0", json!(0)),
        ("-0", json!(0)),
        ("0x1F", json!(31)),
        ("-0x1f", json!(-31)),
        ("0o17", json!(15)),
        ("0b11", json!(3)),
        ("1.5", json!(1.5)),
        ("-1.5", json!(-1.5)),
        ("1.", json!(1.0)),
        (".5", json!(0.5)),
        ("1e3", json!(1000.0)),
        ("0.10", json!(0.1)),
        ("00.5", json!(0.5)),
        ("18446744073709551615", json!(u64::MAX)),
        ("-9223372036854775808", json!(i64::MIN)),
    ] {
        let file = format!("a: {text}\n");
        assert_eq!(values(file.as_bytes()), [json!({"a": expected})], "{text}");
    }
    let texts = "yes no 012 0x 0xg 1_000 1e400 e3 5e + --1 +-1 12:34:56 2026-12-19 52:54:00:00:00:50 infinity nan \
                 1.2.3 0x+1 .inf 123456789012345678901234567890";
    for text in texts.split(' ') {
        let file = format!("a: {text}\n");
        assert_eq!(values(file.as_bytes()), [json!({"a": text})], "{text}");
    }
}

#[test]
fn what_was_typed_is_known() {
    for text in [
        "a: 1.10\nb: 007\nc: 0x01040a000001\n",
        "{\"a\": 1.10, \"b\": 7,\n\"c\":1e3}",
    ] {
        let document = documents(text.as_bytes()).unwrap().remove(0);
        let Content::Map(fields) = document.content else {
            panic!("{text}");
        };
        for field in fields {
            let Content::Plain { typed, .. } = field.value.content else {
                panic!("{text}");
            };
            assert!(text.contains(&typed.unwrap()), "{text}");
        }
    }
}

#[test]
fn a_path_leads_to_its_line() {
    let text = "name: a\nclasses:\n- name: x\n- name: y\n  options:\n    43: no\nparams:\n  a.b:\n    c: 1\n";
    let node = documents(text.as_bytes()).unwrap().remove(0);
    for (path, line) in [
        ("name", 1),
        ("classes", 2),
        ("classes[1]", 4),
        ("classes[1].options.43", 6),
        ("classes.name", 2),
        ("params.a.b/c", 9),
        ("params.x", 7),
        ("none", 1),
    ] {
        assert_eq!(node.line_of(path), line, "{path}");
    }
}

#[test]
fn what_is_often_behind_a_broken_file_is_said() {
    for (text, expected) in [
        ("a:\n\tb: 1\n", "line 2: this line is indented with a tab"),
        (
            "a:\n  b: 1\n\u{a0} c: 1\n",
            "line 3: this line contains a non-breaking space",
        ),
        ("a: {{ b }}\n", "line 1: "),
        ("a: !vault x\n", "line 1: the tag `!vault` is not supported"),
        ("a: *b\n", "line 1: this alias has no anchor"),
        ("a: 1\nb: c: d\n", "line 2: put a value that contains `: `"),
        ("a: 1\nb: 'c\n", "line 2: a quote is opened here"),
        (
            "a: 1\nb: [>=1.0]\n",
            "line 2: put a value that begins with this character in quotes",
        ),
        (
            "a: |\n  \x1b[1m\n",
            "line 2: YAML cannot have control characters",
        ),
        (
            "```yaml\na: 1\n```\n",
            "line 1: this line is Markdown, not YAML",
        ),
        (
            "a:\u{a0}b\nc: d\n",
            "line 1: this line contains a non-breaking space",
        ),
        (
            "a:\n  b:\u{a0}c\n",
            "line 2: this line contains a non-breaking space",
        ),
    ] {
        let told = told(text);
        assert!(told.starts_with(expected), "{told}");
    }
}

#[test]
fn documents_after_a_broken_one_are_read() {
    for broken in ["a: [1", "a: 1\n b: 2", "a: \"x", "--- {a: ]", "a: {b: 1}}"] {
        let text = format!("kind: one\n---\n{broken}\n---\nkind: two\n--- # last\nb: 1\nb: 2\n");
        let (found, faults) = all(text.as_bytes());
        let found: Vec<Value> = found.into_iter().map(Value::from).collect();
        assert!(found.starts_with(&[json!({"kind": "one"})]), "{found:?}");
        assert!(
            found.contains(&json!({"kind": "two"})),
            "{broken}: {found:?}"
        );
        let last = text.lines().count();
        let lines: Vec<usize> = faults.iter().map(|fault| fault.line).collect();
        assert_eq!(lines.len(), 2, "{broken}: {faults:?}");
        assert!(lines[0] < last - 3, "{broken}: {faults:?}");
        assert_eq!(lines[1], last, "{broken}: {faults:?}");
    }
    let many = "a: ]\n---\n".repeat(100_000);
    assert_eq!(all(many.as_bytes()).1.len(), 20);
}

/// Stricter parsers refuse these, and sites have them in their files.
#[test]
fn lenient_yaml_is_read() {
    for (text, expected) in [
        ("a: [b,\nc]\n", json!({"a": ["b", "c"]})),
        ("a:\n  - \"x\n  y\"\n", json!({"a": ["x y"]})),
        ("b: &one 1\n---\na: *one\n", json!({"a": 1})),
    ] {
        assert_eq!(values(text.as_bytes()).last(), Some(&expected), "{text}");
    }
}

#[test]
fn a_stored_text_is_read_although_a_file_with_it_is_refused() {
    let text = "a: &x [>=1.0, '>', |b]\nmotd: >\n  \x1b[1mhi\x1b[0m\n---\n---\nb: *x\n";
    let list = json!([">=1.0", ">", "|b"]);
    let expected = [
        json!({"a": list, "motd": "\x1b[1mhi\x1b[0m\n"}),
        json!({"b": list}),
    ];
    assert_eq!(stored_values(text).unwrap(), expected);
    assert!(documents(text.as_bytes()).is_err());
    assert_eq!(stored_values("a: [>1]\nb: c: d\n").unwrap_err()[0].line, 2);
}

#[test]
fn aliases_of_aliases_end() {
    let lines = (1..12).map(|n| {
        format!(
            "a{n}: &a{n} [{}]\n",
            vec![format!("*a{}", n - 1); 10].join(", ")
        )
    });
    let text = lines.fold("a0: &a0 x\n".to_owned(), |all, line| all + &line);
    assert!(told(&text).contains("the aliases expand to too many values"));
    let deep = "[".repeat(5000);
    assert!(told(&deep).starts_with("line 1: "));
    assert!(told(format!("a: {deep}")).starts_with("line 1: "));
}

#[test]
fn an_alias_counts_with_the_length_of_its_text() {
    let long = "a".repeat(100_000);
    for value in [format!("'{long}'"), format!("{{k: {long}}}")] {
        let text = format!("a: &a {value}\nb: [{}]\n", "*a, ".repeat(50_000));
        assert!(told(&text).contains("the aliases expand to too many values"));
    }
}

#[test]
fn values_count_with_the_memory_that_they_take() {
    const ROOM: usize = 1 << 20;
    const REFUSAL: &str = "would take more than 1 MiB of memory";
    let maps = |count: usize| format!("[{}0]", "{\"\":0},".repeat(count));
    assert!(json_within(maps(1100).as_bytes(), ROOM).is_ok());
    let fault = json_within(maps(1200).as_bytes(), ROOM).unwrap_err();
    assert!(fault.problem.contains(REFUSAL), "{fault}");

    assert!(documents_within("- a: 0\n".repeat(1100).as_bytes(), ROOM).is_ok());
    let zeros = "0, ".repeat(1000);
    for text in [
        "- a: 0\n".repeat(1200),
        // Each anchor keeps a copy.
        format!("a: {}{zeros}{}", "&a [".repeat(10), "]".repeat(10)),
        format!("a: &a [{zeros}]\nb: [{}]", "*a, ".repeat(10)),
        format!("- [{}]", "0,".repeat(10_000)),
    ] {
        let faults = documents_within(text.as_bytes(), ROOM).unwrap_err();
        assert!(faults[0].problem.contains(REFUSAL), "{faults:?}");
    }
}

proptest::proptest! {
    /// Whatever is sent or saved, it is read or refused.
    #[test]
    fn nothing_breaks_the_reader(bytes in proptest::collection::vec(0_u8.., 0..60),
        text in "[-?:,{}\\[\\]#&*!|>'\"%@` \\t\\n\\\\ua0d8<~x.]{0,60}")
    {
        for bytes in [&bytes, text.as_bytes()] {
            let _ = (documents(bytes), json(bytes));
        }
    }
}

#[test]
fn json_with_a_slip_is_no_other_yaml() {
    for (text, expected) in [
        ("{\"a\": 1, \"labels\": {\"rack\", \"r1\"}}", "expected `:`"),
        (
            "{\"a\": 1, \"labels\": {rack\": \"r1\"}}",
            "key must be a string",
        ),
        ("{\"a\": 1, \"labels\": {\"rack\": r1\"}}", "expected value"),
        ("{\"a\": 1, \"labels\": {\"rack: \"r1\"}}", "expected `:`"),
    ] {
        assert_eq!(told(text), format!("line 1: {expected}"), "{text}");
    }
    // What may be meant as YAML is read as that.
    assert_eq!(
        values(b"{\"a\": b, c: [d]}\n---\n{\"a\": \"b\"}\n"),
        [json!({"a": "b", "c": ["d"]}), json!({"a": "b"})]
    );
    assert_eq!(
        values(b"{\"a\": 1}\n---\nb: c=\"d e\"\n"),
        [json!({"a": 1}), json!({"b": "c=\"d e\""})]
    );
}
