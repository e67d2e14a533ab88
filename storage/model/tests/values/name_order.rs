use muster_model::NameOrder;

#[test]
fn each_name_has_one_place_and_numbers_count_by_their_value() {
    let sorted = [
        "",
        "9",
        "10.0.0.9",
        "10.0.0.10",
        "N5",
        "n",
        "n-1",
        "n0",
        "n00",
        "n1",
        "n1-2",
        "n1-10",
        "n1b",
        "n01",
        "n01a",
        "n2",
        "n10",
        "n99999999999999999999999",
        "n100000000000000000000000",
        "na",
        "nö",
    ];
    for (left, one) in sorted.iter().enumerate() {
        for (right, other) in sorted.iter().enumerate() {
            let order = NameOrder::Numbers.compare(one, other);
            assert_eq!(order, left.cmp(&right), "{one} and {other}");
        }
    }
}
