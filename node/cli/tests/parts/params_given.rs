//! Tests of `params/given.rs`.

use muster_cli::test_support::params_given::{Given, typed};
use serde_json::{Value, json};

#[test]
fn a_pem_file_gives_its_certificates_and_nothing_else() {
    let pem = "-----BEGIN CERTIFICATE-----\nAAAA\nBB==\n-----END CERTIFICATE-----\n";
    let read = |text: String| {
        let given = Given {
            value: Some(text),
            file: None,
            ask: false,
        };
        given.read(
            "ca-certificates",
            &json!({"type": "array", "format": "pem-certificates"}),
        )
    };
    let key = pem.replace("CERTIFICATE", "PRIVATE KEY");
    let bundle = format!(
        "# Site\n{pem}Bag Attributes\n{}{key}",
        pem.replace('\n', " \r\n")
    );
    assert_eq!(read(bundle).unwrap(), json!([pem, pem]));
    assert!(read(key).is_err());
    assert!(read(pem.replace("END", "")).is_err());
}

#[test]
fn a_value_loses_nothing_of_what_was_typed() {
    let any = Value::Null;
    for text in ["1.30", "0x10", "1e3", "007", "room #4", "one\ntwo"] {
        assert_eq!(typed(text, &any).unwrap(), text);
    }
    for (text, schema, value) in [
        ("30", &any, json!(30)),
        ("1.5", &any, json!(1.5)),
        ("true", &any, json!(true)),
        ("'30'", &any, json!("30")),
        ("[1.30, 2]", &any, json!(["1.30", 2])),
        (
            "{v: 1.30}",
            &json!({"type": "object"}),
            json!({"v": "1.30"}),
        ),
        ("1.30", &json!({"type": "number"}), json!(1.3)),
        ("5 # five", &json!({"type": "integer"}), json!(5)),
    ] {
        assert_eq!(typed(text, schema).unwrap(), value, "{text}");
    }
}
