//! The header with the names of applied files.

use muster_types::headers::Files;

#[test]
fn each_object_keeps_the_name_of_its_file() {
    let header = Files::header(&["a.yaml", "a.yaml", "b,=\r.yaml"]);
    assert_eq!(header, "a.yaml=2,b%2C%3D%0D.yaml=1");
    let files = Files::read(&header).unwrap_or_default();
    let names = [0, 1, 2, 3].map(|position| files.name_at(position));
    let other = Some("b%2C%3D%0D.yaml");
    assert_eq!(names, [Some("a.yaml"), Some("a.yaml"), other, None]);
}

#[test]
fn any_input_has_a_header_that_nodes_read() {
    let long = "ü".repeat(200);
    let many = ["a.yaml", "b.yaml"].repeat(5000);
    for names in [Vec::new(), vec![long.as_str()], many] {
        let header = Files::header(&names);
        assert!(Files::read(&header).is_some(), "{header}");
    }
}
