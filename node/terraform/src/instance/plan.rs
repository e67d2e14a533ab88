//! The attributes of an instance, and when a plan replaces or rebuilds it. Nothing else installs a machine again.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use muster_input::params::ssh_keys;
use muster_model::{ClaimExpiry, HIDDEN};
use muster_types::claims::{Claim, ClaimedMachine, NewClaim};
use muster_types::duration::duration;
use muster_types::selector::{label_field, quoted};
use muster_types::values::Time;
use serde_json::{Value as Json, json};

use super::progress::{self, InstanceProgress};
use super::timeouts::{self, TIMEOUTS, Wait};
use crate::change::ResourcePlan;
use crate::schema::{Attribute, Role, Type};
use crate::value::Value;

/// The attributes that make the claim. A change of one replaces the instance.
const OF_CLAIM: [&str; 8] = [
    "pool",
    "holder",
    "labels",
    "where",
    "bootenv",
    "ssh_keys",
    "user_data",
    "params",
];

/// Those of them that only choose the machine. A change replaces nothing if the present machine meets them.
const CONDITIONS: [&str; 2] = ["labels", "where"];

/// Those of them that a rebuild can change.
pub const INPUTS: [&str; 4] = ["bootenv", "ssh_keys", "user_data", "params"];

/// The attribute that turns a replacement into a rebuild.
pub const IN_PLACE: &str = "rebuild_in_place";

/// The attribute that says what a rebuild erases.
pub const REBUILD_PLAN: &str = "rebuild_plan";

/// OpenTofu does not taint a resource whose update has failed. This attribute makes the next plan try again.
pub const NEEDS_REBUILD: &str = "needs_rebuild";

/// The `where` of an imported instance. The cluster does not keep how a machine was chosen.
const IMPORTED: &str = "<imported>";

/// The attributes of `muster_instance`.
pub fn attributes() -> Vec<Attribute> {
    let needed = |name: &str, about: &str| Attribute::new(name, Type::Text, Role::Required, about);
    let given =
        |name: &str, kind: Type, about: &str| Attribute::new(name, kind, Role::Either, about);
    let got =
        |name: &str, kind: Type, about: &str| Attribute::new(name, kind, Role::Computed, about);
    let labels = Type::Map(Box::new(Type::Text));
    let rebuild_plan = Type::Object(vec![
        got(
            "erases",
            Type::texts(),
            "The serials of the disks, if Muster can tell them.",
        ),
        got("digest", Type::Text, "It changes if the disks do."),
    ]);
    vec![
        needed("pool", "The pool that the machine comes from."),
        needed("holder", "A name that only this instance has."),
        given("labels", labels, "Only a machine with these labels."),
        given("where", Type::Text, "Only a machine that meets this."),
        given(
            "bootenv",
            Type::Text,
            "The OS to install, or a diskless one.",
        ),
        given("ssh_keys", Type::texts(), "Public SSH keys."),
        given(
            "user_data",
            Type::Text,
            "For cloud-init, Ignition or Talos.",
        )
        .sensitive(),
        given("params", Type::Any, "Params of the claim.").sensitive(),
        given("power", Type::Bool, "Power it on. Default: true."),
        Attribute::new(
            "ttl",
            Type::Text,
            Role::Optional,
            "How long the claim lasts, such as 8h. A change counts from then.",
        ),
        Attribute::new(
            IN_PLACE,
            Type::Bool,
            Role::Optional,
            "Keep the machine when bootenv, ssh_keys, user_data or params change, and erase only its OS disk.",
        ),
        timeouts::attribute(),
        got(
            NEEDS_REBUILD,
            Type::Bool,
            "True while its last rebuild has not succeeded.",
        ),
        got(
            REBUILD_PLAN,
            rebuild_plan,
            "With rebuild_in_place: what a rebuild erases.",
        ),
        got("expires_at", Type::Text, "When the claim expires."),
        got("id", Type::Text, "The holder."),
        got("claim_id", Type::Number, "The id of its claim."),
        got("name", Type::Text, "The name of the machine."),
        got("uuid", Type::Text, "Its UUID."),
        got("macs", Type::texts(), "Its MACs."),
        got(
            "address",
            Type::Text,
            "Its main address, or the last one that it had. It is IPv6 only if the machine has no IPv4 address.",
        ),
        got("addresses", Type::texts(), "All its addresses."),
    ]
}

/// The text of an attribute that every instance has.
pub fn text<'a>(instance: &'a Value, name: &str) -> &'a str {
    instance.get(name).text().unwrap_or_default()
}

/// The id of the claim of an instance. A state of 0.5.0 has none.
pub fn claim_id(instance: &Value) -> Option<u64> {
    instance.get("claim_id").json().as_u64()
}

/// The lifetime that an instance asks for.
pub fn ttl_secs(instance: &Value) -> Result<Option<u64>, String> {
    let Some(given) = instance.get("ttl").text() else {
        return Ok(None);
    };
    let secs = duration(given)
        .map_err(|why| format!("ttl: {why}"))?
        .as_secs();
    match ClaimExpiry::ttl_problem(secs) {
        Some(problem) => Err(format!("ttl: {problem}")),
        None => Ok(Some(secs)),
    }
}

/// The instance with the time at which its claim expires.
pub fn with_expiry(instance: &Value, at: Option<&Time>) -> Value {
    instance
        .clone()
        .with("expires_at", Value::of(&json!(at), &Type::Text))
}

/// Whether an instance exists, and its configuration has other conditions, all of which are known.
pub fn has_other_conditions(prior: &Value, config: &Value) -> bool {
    !prior.is_null()
        && CONDITIONS.iter().all(|name| config.get(name).is_known())
        && !CONDITIONS.iter().all(|name| is_same(name, prior, config))
}

/// The plan. `still_fits` says that the machine of the instance meets the conditions of the configuration.
pub fn planned(prior: &Value, config: &Value, still_fits: bool) -> Result<ResourcePlan, String> {
    for wait in Wait::ALL {
        wait.of(config)?;
    }
    ttl_secs(config)?;
    let is_extended = prior.get("ttl") != config.get("ttl");
    let params = config.get("params").json();
    if !params.is_null() && !params.is_object() {
        return Err("params: must be an object, as in { timezone = \"UTC\" }".to_owned());
    }
    let stays = |name: &str| !prior.is_null() && is_same(name, prior, config);
    let state = Value::object(&attributes(), |it| {
        let (before, given) = (prior.get(&it.name), config.get(&it.name));
        match it.role {
            Role::Computed if prior.is_null() => Value::Unknown,
            Role::Computed if is_extended && it.name == "expires_at" => Value::Unknown,
            Role::Optional => given.clone(),
            Role::Computed => before.clone(),
            // A plan must not have null where the configuration has a value.
            _ if stays(&it.name) && !before.is_null() => before.clone(),
            _ if it.name == "power" && given.is_null() => Value::Bool(true),
            _ => given.clone(),
        }
    });
    let is_harmless = |name: &str| stays(name) || still_fits && CONDITIONS.contains(&name);
    let changed: Vec<&'static str> = OF_CLAIM
        .into_iter()
        .filter(|name| !is_harmless(name))
        .collect();
    in_place_if_asked(prior, ResourcePlan::new(prior, state, &changed))
}

/// Turns a replacement into an update, if the configuration asks for that and a rebuild can make all changes.
fn in_place_if_asked(prior: &Value, plan: ResourcePlan) -> Result<ResourcePlan, String> {
    let is_due = !plan.replaced_by.is_empty() || needs_rebuild(prior);
    if !is_due || !plan.replaced_by.iter().all(|name| INPUTS.contains(name)) {
        return Ok(plan);
    }
    let bootenv = plan.state.get("bootenv");
    match plan.state.get(IN_PLACE) {
        Value::Unknown => Err(format!(
            "{IN_PLACE}: must be known in the plan, because it decides which disks are erased"
        )),
        Value::Bool(true) if bootenv.is_known() && is_empty(&bootenv.json()) => Err(format!(
            "bootenv: a rebuild needs one; set it, or remove `{IN_PLACE}` to replace the instance"
        )),
        Value::Bool(true) => Ok(ResourcePlan::new(
            prior,
            plan.state.with(NEEDS_REBUILD, Value::Null),
            &[],
        )),
        _ => Ok(plan),
    }
}

fn needs_rebuild(instance: &Value) -> bool {
    *instance.get(NEEDS_REBUILD) == Value::Bool(true)
}

/// Whether the update of an instance installs its machine again.
pub fn is_rebuild(prior: &Value, planned: &Value) -> bool {
    *planned.get(IN_PLACE) == Value::Bool(true)
        && (needs_rebuild(prior) || !INPUTS.iter().all(|name| is_same(name, prior, planned)))
}

/// Whether the configuration asks for nothing new in this attribute of an instance that exists.
fn is_same(name: &str, prior: &Value, config: &Value) -> bool {
    let is_imported = text(prior, "where") == IMPORTED;
    let given = config.get(name);
    match name {
        "power" => true,
        "labels" | "where" if is_imported => true,
        _ if !given.is_known() => false,
        TIMEOUTS => Wait::DELETE.of(prior) == Wait::DELETE.of(config),
        _ if is_imported && given.is_null() => true,
        "ssh_keys" => BTreeSet::from_iter(keys(prior)) == BTreeSet::from_iter(keys(config)),
        _ => {
            let (before, given) = (prior.get(name).json(), given.json());
            (is_empty(&before) && is_empty(&given)) || fits(&before, &given)
        }
    }
}

/// Its SSH keys, one by one. A file may have several, and comments.
fn keys(instance: &Value) -> Vec<String> {
    let Value::List(texts) = instance.get("ssh_keys") else {
        return Vec::new();
    };
    let texts = texts.iter().filter_map(Value::text).map(str::to_owned);
    ssh_keys::keys_or_lines(&texts.collect())
}

fn is_empty(json: &Json) -> bool {
    [Json::Null, json!(""), json!([]), json!({})].contains(json)
}

/// Whether two values mean the same. A hidden secret fits any value.
fn fits(before: &Json, given: &Json) -> bool {
    match (before, given) {
        (Json::String(hidden), _) if hidden == HIDDEN => true,
        // The cluster gives a text the type of its param, and an import reads it so.
        (Json::Bool(_) | Json::Number(_), Json::String(text)) => {
            serde_json::from_str::<Json>(text).is_ok_and(|read| read == *before)
        }
        (Json::Array(before), Json::Array(given)) => {
            before.len() == given.len()
                && before
                    .iter()
                    .zip(given)
                    .all(|(one, other)| fits(one, other))
        }
        (Json::Object(before), Json::Object(given)) => {
            let is_given = |(name, one): (&String, &Json)| {
                given.get(name).is_some_and(|other| fits(one, other))
            };
            before.len() == given.len() && before.iter().all(is_given)
        }
        _ => before == given,
    }
}

/// The `labels` and the `where` of an instance as one condition.
pub fn condition(instance: &Value) -> Option<String> {
    let mut conditions: Vec<String> = Vec::new();
    if let Value::Map(labels) = instance.get("labels") {
        let of_label = |(name, value): (&String, &Value)| {
            Some(format!("{}={}", label_field(name), quoted(value.text()?)))
        };
        conditions.extend(labels.iter().filter_map(of_label));
    }
    // A configuration that was generated from an import has the mark.
    let written = Some(text(instance, "where")).filter(|text| !["", IMPORTED].contains(text));
    conditions.extend(written.map(|text| format!("({text})")));
    (!conditions.is_empty()).then(|| conditions.join(" and "))
}

/// The claim that a plan asks for.
pub fn order(planned: &Value) -> NewClaim {
    let given = |name: &str| Some(text(planned, name).to_owned()).filter(|it| !it.is_empty());
    NewClaim {
        pool: text(planned, "pool").to_owned(),
        holder: text(planned, "holder").to_owned(),
        r#where: condition(planned),
        bootenv: given("bootenv"),
        ssh_keys: keys(planned),
        user_data: given("user_data"),
        params: serde_json::from_value(planned.get("params").json()).unwrap_or_default(),
        power: *planned.get("power") == Value::Bool(true),
        ttl_secs: ttl_secs(planned).ok().flatten(),
        ..NewClaim::default()
    }
}

/// The instance with what the cluster says of its claim and its machine.
pub fn with_claim(instance: &Value, claim: &Claim, machine: &ClaimedMachine) -> Value {
    with_expiry(
        &with_machine(instance, claim.id, machine),
        claim.expires_at.as_ref(),
    )
}

fn with_machine(instance: &Value, claim_id: u64, machine: &ClaimedMachine) -> Value {
    let mut shown = json!(machine);
    let had_ipv4 = text(instance, "address").parse::<Ipv4Addr>().is_ok();
    let address6 = machine.addresses6.first().filter(|_| !had_ipv4);
    if let Some(address) = machine.address.as_ref().or(address6) {
        shown["address"] = json!(address);
        shown["addresses"] = json!([&machine.addresses[..], &machine.addresses6[..]].concat());
    } else {
        // A lease expires while its machine is off. Without the address, all that refers to it would be replaced.
        for name in ["address", "addresses"] {
            shown[name] = instance.get(name).json();
        }
    }
    // The install may have succeeded after the apply gave up.
    if needs_rebuild(instance) && progress::of_claim(machine) != InstanceProgress::Done {
        shown[NEEDS_REBUILD] = true.into();
    }
    shown["claim_id"] = claim_id.into();
    shown["id"] = text(instance, "holder").into();
    let rebuild_plan = instance.get(REBUILD_PLAN);
    Value::object(&attributes(), |it| match it.role {
        _ if it.name == REBUILD_PLAN && rebuild_plan.is_known() => rebuild_plan.clone(),
        Role::Computed => Value::of(&shown[&it.name], &it.kind),
        _ => instance.get(&it.name).clone(),
    })
}

/// The instance that an import makes of a claim.
pub fn imported(claim: &Claim, machine: &ClaimedMachine) -> Value {
    let user_data = claim.has_user_data.then_some(HIDDEN);
    let known = json!({
        "pool": claim.pool, "holder": claim.holder, "where": IMPORTED, "bootenv": claim.bootenv,
        "ssh_keys": claim.ssh_keys, "user_data": user_data, "params": claim.params, "power": true, "timeouts": {},
    });
    with_claim(
        &Value::of(&known, &Type::Object(attributes())),
        claim,
        machine,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str =
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana";

    fn config(more: Json) -> Value {
        let mut all = json!({"pool": "lab", "holder": "web-0", "bootenv": "image", "labels": {"rack": "r1"},
            "ssh_keys": [format!("# from a file\n{KEY}\n")], "user_data": "#cloud-config\n", "params": {"key": "herons"}});
        let fields = all.as_object_mut().unwrap();
        fields.extend(more.as_object().unwrap().clone());
        Value::config(&attributes(), &all)
    }

    fn planned(prior: &Value, config: &Value) -> Result<ResourcePlan, String> {
        super::planned(prior, config, false)
    }

    fn created() -> Value {
        let plan = planned(&Value::Null, &config(json!({}))).unwrap();
        with_machine(&plan.state, 7, &ClaimedMachine::default())
    }

    #[test]
    fn a_change_of_the_claim_replaces_the_instance() {
        for (name, value) in [
            ("pool", json!("ci")),
            ("bootenv", json!("debian")),
            ("bootenv", json!("unknown")),
            ("user_data", Json::Null),
            ("ssh_keys", json!([])),
            ("params", json!({"key": "otters"})),
        ] {
            let plan = planned(&created(), &config(json!({name: value}))).unwrap();
            assert_eq!(plan.replaced_by, [name]);
        }
    }

    #[test]
    fn nothing_else_replaces_it() {
        let unchanged = planned(&created(), &config(json!({"power": false}))).unwrap();
        assert_eq!(unchanged.state, created());
        let more = json!({"where": "", "timeouts": {"delete": "9h"}});
        let plan = planned(&created(), &config(more)).unwrap();
        assert!(plan.replaced_by.is_empty());
        assert_eq!(Wait::DELETE.of(&plan.state).unwrap().as_secs(), 9 * 3600);
    }

    fn outcome(prior: &Value, more: &Json) -> &'static str {
        match planned(prior, &config(more.clone())) {
            Err(_) => "refused",
            Ok(plan) if !plan.replaced_by.is_empty() => "replaced",
            Ok(plan) if plan.state != *prior && is_rebuild(prior, &plan.state) => "rebuilt",
            Ok(_) => "kept",
        }
    }

    #[test]
    fn only_new_inputs_rebuild_an_instance() {
        for (more, expected) in [
            (json!({IN_PLACE: true}), "kept"),
            (json!({IN_PLACE: "unknown"}), "kept"),
            (
                json!({IN_PLACE: true, "ttl": "8h", "ssh_keys": [KEY]}),
                "kept",
            ),
            (json!({IN_PLACE: true, "bootenv": "unknown"}), "rebuilt"),
            (json!({IN_PLACE: true, "user_data": null}), "rebuilt"),
            (json!({IN_PLACE: true, "ssh_keys": []}), "rebuilt"),
            (json!({IN_PLACE: true, "params": {}}), "rebuilt"),
            (
                json!({IN_PLACE: true, "params": {}, "pool": "ci"}),
                "replaced",
            ),
            (json!({IN_PLACE: false, "params": {}}), "replaced"),
            (json!({IN_PLACE: "unknown", "params": {}}), "refused"),
            (json!({IN_PLACE: true, "bootenv": null}), "refused"),
        ] {
            assert_eq!(outcome(&created(), &more), expected, "{more}");
        }
    }

    #[test]
    fn a_rebuild_is_repeated_until_an_install_has_succeeded() {
        let failed = created()
            .with(IN_PLACE, Value::Bool(true))
            .with(NEEDS_REBUILD, Value::Bool(true));
        for (phase, in_place, expected) in [
            ("failed", true, "rebuilt"),
            ("failed", false, "kept"),
            ("installed", true, "kept"),
        ] {
            let machine = serde_json::from_value(json!({"install": {"phase": phase}})).unwrap();
            let read = with_machine(&failed, 7, &machine);
            assert_eq!(
                outcome(&read, &json!({IN_PLACE: in_place})),
                expected,
                "{phase} {in_place}"
            );
        }
    }

    #[test]
    fn the_plan_of_a_rebuild_outlasts_a_read_and_is_no_change_itself() {
        let in_place = config(json!({IN_PLACE: true}));
        let shown = Value::Map([("erases".to_owned(), Value::Null)].into());
        for stored in [Value::Null, shown] {
            let prior = created()
                .with(IN_PLACE, Value::Bool(true))
                .with(REBUILD_PLAN, stored);
            assert_eq!(with_machine(&prior, 7, &ClaimedMachine::default()), prior);
            assert_eq!(planned(&prior, &in_place).unwrap().state, prior);
        }
        assert!(created().is_known());
    }

    #[test]
    fn another_ttl_extends_the_claim_in_place() {
        let plan = planned(&created(), &config(json!({"ttl": "8h"}))).unwrap();
        assert!(plan.replaced_by.is_empty());
        assert_eq!(*plan.state.get("expires_at"), Value::Unknown);
        assert_eq!(order(&plan.state).ttl_secs, Some(8 * 3600));
        for wrong in ["8", "soon", "400d"] {
            assert!(
                planned(&created(), &config(json!({"ttl": wrong}))).is_err(),
                "{wrong}"
            );
        }
    }

    #[test]
    fn the_order_of_the_keys_does_not_count() {
        let other = KEY.replace("ana", "ben");
        let first = planned(&Value::Null, &config(json!({"ssh_keys": [KEY, other]}))).unwrap();
        let prior = with_machine(&first.state, 7, &ClaimedMachine::default());
        let second = planned(&prior, &config(json!({"ssh_keys": [other, KEY]}))).unwrap();
        assert_eq!(second.state, prior);
    }

    #[test]
    fn an_instance_keeps_its_address_while_it_has_no_lease() {
        let leased = json!({"address": "10.77.0.150", "addresses": ["10.77.0.150"]});
        let prior = with_machine(&created(), 7, &serde_json::from_value(leased).unwrap());
        assert_eq!(with_machine(&prior, 7, &ClaimedMachine::default()), prior);
        assert_eq!(text(&prior, "address"), "10.77.0.150");
    }

    #[test]
    fn an_instance_has_an_ipv6_address_only_if_it_never_had_one_of_ipv4() {
        let machine = |fields| serde_json::from_value::<ClaimedMachine>(fields).unwrap();
        let (ipv4, ipv6) = ("10.77.0.150", "2001:db8::5054:ff:fe00:1");
        let only_ipv6 = machine(json!({"addresses6": [ipv6]}));
        assert_eq!(
            text(&with_machine(&created(), 7, &only_ipv6), "address"),
            ipv6
        );

        let both = machine(json!({"address": ipv4, "addresses": [ipv4], "addresses6": [ipv6]}));
        let prior = with_machine(&created(), 7, &both);
        assert_eq!(text(&prior, "address"), ipv4);
        assert_eq!(prior.get("addresses").json(), json!([ipv4, ipv6]));
        assert_eq!(with_machine(&prior, 7, &only_ipv6), prior);
    }

    #[test]
    fn a_plan_after_an_import_is_empty_unless_it_wants_another_os() {
        let claim = json!({"pool": "lab", "holder": "web-0", "bootenv": "image", "has_user_data": true,
            "ssh_keys": [KEY], "params": {"key": "<secure>"}});
        let claim: Claim = serde_json::from_value(claim).unwrap();
        let prior = imported(&claim, &ClaimedMachine::default());
        let more = json!({"where": "name=m1", "timeouts": {"create": "5m"}});
        assert_eq!(planned(&prior, &config(more)).unwrap().state, prior);
        let other = planned(&prior, &config(json!({"bootenv": "debian"}))).unwrap();
        assert_eq!(other.replaced_by, ["bootenv"]);
    }

    #[test]
    fn a_param_that_the_cluster_has_typed_replaces_nothing() {
        let claim = json!({"pool": "lab", "holder": "web-0", "bootenv": "image", "has_user_data": true,
            "ssh_keys": [KEY], "params": {"minutes": 5}});
        let claim: Claim = serde_json::from_value(claim).unwrap();
        let prior = imported(&claim, &ClaimedMachine::default());
        let replaced_by = |minutes: &str| {
            let given = config(json!({"params": {"minutes": minutes}}));
            planned(&prior, &given).unwrap().replaced_by
        };
        assert!(replaced_by("5").is_empty());
        assert_eq!(replaced_by("6"), ["params"]);
    }

    #[test]
    fn labels_and_the_condition_both_hold() {
        let plan = planned(&Value::Null, &config(json!({"where": "a or b"}))).unwrap();
        let order = order(&plan.state);
        assert_eq!(order.r#where.unwrap(), r#""labels.rack"="r1" and (a or b)"#);
        assert!(order.power);
    }

    #[test]
    fn a_configuration_that_an_import_has_generated_can_be_claimed() {
        let generated = config(json!({"where": IMPORTED, "labels": {}}));
        let plan = planned(&Value::Null, &generated).unwrap();
        assert_eq!(order(&plan.state).r#where, None);
    }
}
