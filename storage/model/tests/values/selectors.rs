use muster_model::{Machine, Selector};

const RACKS: [&str; 6] = ["r1", "r2", "r3", "r10", "a,b", "o'brien"];

/// The values of the label `rack` that a selector chooses. `-` is a machine without that label.
fn chosen(text: &str) -> Result<String, String> {
    let selector = Selector::of_workflow(text)?;
    let fits = |rack: &&str| {
        let labels = (*rack != "-").then(|| ("rack".to_owned(), (*rack).to_owned()));
        selector.fits(&Machine {
            labels: labels.into_iter().collect(),
            ..Machine::default()
        })
    };
    Ok(Vec::from_iter(RACKS.into_iter().chain(["-"]).filter(fits)).join(" "))
}

#[test]
fn a_selector_has_terms_ranges_lists_and_quotes() {
    for (text, expected) in [
        ("rack!=r1,rack!=r2,rack=r[1-3]", "r3"),
        ("rack!=r[1-2]", "r3 r10 a,b o'brien -"),
        ("rack=r[2,10]", "r2 r10"),
        ("rack == R{1..2}", "r1 r2"),
        ("rack in (r[1-2], 'a,b')", "r1 r2 a,b"),
        ("rack notin (r1,r2), rack", "r3 r10 a,b o'brien"),
        ("rack=\"a,b\"", "a,b"),
        ("rack='r[1-2]'", ""),
        ("rack=o'brien,rack", "o'brien"),
        ("!rack", "-"),
        ("not rack", "-"),
    ] {
        assert_eq!(chosen(text).as_deref(), Ok(expected), "{text}");
    }
}

#[test]
fn what_could_select_every_machine_by_mistake_is_refused() {
    for text in [
        "",
        "rack!=r1,",
        "rack!=r1 and row!=a",
        "rack!=r[2-1]",
        "rack!='r1",
        "rack!==r1",
        "rack!=(r1,r2)",
        "rack!=r1|r2",
        "rack!=r*",
        "rack!=“r1”",
        "rack notin (r1) x y",
    ] {
        assert!(chosen(text).is_err(), "{text}");
    }
    for text in [
        "rack!=r1 rack!=r2",
        "rack!=r1;rack!=r2",
        "rack notin (r*)",
        "rack notin (r1 r2)",
    ] {
        assert!(Selector::parse(text).is_err(), "{text}");
    }
}
