//! Tests of the translation. Each expected text renders as Cobbler 3.3 renders its source.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

#[derive(Default)]
struct CheetahTestSite {
    secrets: Vec<String>,
}

impl Surroundings for CheetahTestSite {
    fn variable(&mut self, name: &str) -> Option<Variable> {
        let kind = match name {
            "name" | "rack" => CheetahType::Text,
            "disks" => CheetahType::Number,
            "raid" => CheetahType::Bool,
            "servers" | "interface_names" => CheetahType::List,
            "interfaces" | "options" => CheetahType::Map,
            _ => return None,
        };
        Some(Variable {
            expression: format!("params.{name}"),
            kind,
            is_everywhere: name != "rack",
        })
    }

    fn kind_of_field(&self, _: &str) -> CheetahType {
        CheetahType::Text
    }

    fn snippet(&mut self, name: &str) -> Result<String, String> {
        Ok(format!("{{% include \"{name}\" %}}"))
    }

    fn snippet_source(&mut self, name: &str) -> Option<String> {
        match name {
            "zone" => Some("#set x = 'a'\n#set global zone = $x\n".into()),
            "endless" => Some("#set global zone = 1\n$SNIPPET('endless')".into()),
            _ => None,
        }
    }

    fn computed_snippet(&mut self, prefix: &str, expression: &str) -> Result<String, String> {
        Ok(format!("<{prefix}|{expression}>"))
    }

    fn is_global(&self, name: &str) -> bool {
        name == "zone"
    }

    fn secret(&mut self, value: &str) -> String {
        self.secrets.push(value.into());
        "params.secret".into()
    }
}

#[test]
fn templates_are_translated() {
    for (cheetah, tera) in [
        (
            "#template=cheetah\n## note\n#platform\na #slurp\nb#* c *#\n",
            "#platform\na b\n",
        ),
        (
            r"$HOME ${x} $(cat /a) $name.example \$name $1",
            "$HOME ${x} $(cat /a) $name.example $name $1",
        ),
        (
            "#raw\n$name ${#a} {{\n#end raw\n",
            "$name ${{ \"{#\" }}a} {{ \"{{\" }}\n",
        ),
        (
            "{$name} @@name@@",
            "{{ \"{\" }}{{ params.name }}} {{ params.name }}",
        ),
        (
            "$rack $raid",
            "{{ params.rack | default(value=\"$rack\") }} {{ params.raid | str | capitalize }}",
        ),
        (
            "$rack.upper",
            "{{ params.rack | upper if params.rack is defined else \"$rack.upper\" }}",
        ),
        (
            "$getVar('rack', 'a')$getVar('other', 'b')",
            "{{ params.rack | default(value=\"a\") }}{{ \"b\" }}",
        ),
        (
            "  #if $raid == 1\na\n  #else\n b\n#end if\n",
            "{% if params.raid in [1, true] -%}\na\n{% else %} b\n{% endif %}",
        ),
        (
            "#if $raid: a\nb",
            "{% if params.raid -%}\na\n{% endif -%}\nb",
        ),
        (
            "#if $raid then 'a' else $disks + 1\n",
            "{{ \"a\" if params.raid else params.disks + 1 }}",
        ),
        (
            "#set node = '%s-a' % $name\n$node",
            "{% set node_ = params.name ~ \"-a\" -%}\n{{ node_ }}",
        ),
        (
            "${name.split('.')[0]}",
            "{{ (params.name | split(pat=\".\"))[0] }}",
        ),
        (
            "#if $raid\n#set name = 'a'\n#end if\n$name",
            "{% set name = unset -%}\n{% if params.raid -%}\n{% set name = \"a\" -%}\n{% endif -%}\n{{ name | default(value=params.name) }}",
        ),
        (
            "#for $i in $interfaces.keys()\n$interfaces[$i]['mtu']\n#end for\n",
            "{% for i in params.interface_names -%}\n{{ params.interfaces[i][\"mtu\"] }}\n{% endfor %}",
        ),
        (
            "SNIPPET::a\n$SNIPPET('b/' + $name)",
            "{% include \"a\" %}\n<b/|(\"b/\" ~ params.name)>",
        ),
        (
            "$SNIPPET('zone')$zone $x",
            "{% set x_1_ = \"a\" -%}\n{% set global_zone = x_1_ -%}\n{{ global_zone }} $x",
        ),
    ] {
        assert_eq!(
            translate(cheetah, &mut CheetahTestSite::default()).unwrap(),
            tera,
            "{cheetah}"
        );
    }
}

#[test]
fn what_cannot_be_exact_is_named_with_its_line() {
    for (cheetah, line, problem) in [
        ("#template=jinja2\n", 1, "not a Cheetah template"),
        ("a\n#def f\n#end def\n", 2, "`#def`"),
        ("<% a %>", 1, "Python code"),
        ("#import re\n$re.escape('a')", 2, "Python module"),
        (
            "#set n = 0\n#for s in $servers\n#set n += 1\n#end for\n",
            3,
            "set in a loop",
        ),
        ("#for s in $servers\n#end for\n$s", 3, "set in a loop"),
        ("#for key in $options\n#end for\n", 1, "order is lost"),
        (&"#for s in $servers\n".repeat(3), 3, "two loops"),
        ("\n#if $raid\n", 2, "no end"),
        ("$name.title()", 1, "`title`"),
        ("$getVar('repo_data', [])", 1, "Cobbler computes"),
        ("$SNIPPET('endless')", 1, "too many snippets"),
        (
            &format!("#echo {}1{}", "(".repeat(9999), ")".repeat(9999)),
            1,
            "expression",
        ),
    ] {
        let fault = translate(cheetah, &mut CheetahTestSite::default()).unwrap_err();
        assert!(
            fault.line == line && fault.problem.contains(problem),
            "{cheetah}: {fault:?}"
        );
    }
}

#[test]
fn secrets_are_taken_out() {
    let hash = "$6$salt$abcdefghijklmnopqrstuvwxyz";
    let hashes = [
        format!("rootpw --iscrypted {hash}\n"),
        hash.replace('$', "\\$"),
        format!("#set a = '{hash}'\n"),
    ];
    let passwords = [
        "rootpw --plaintext se:same\nrootpw --lock\n",
        "user --password='se:same' --name=a",
        "d-i passwd/root-password-again password se:same\n",
        "d-i partman-crypto/passphrase password se:same\n",
        "echo 'se:same' | /usr/sbin/chpasswd",
        "echo se:same | passwd --stdin root",
        "DB_PASSWORD=se:same\nPASSWORD=$1",
        "<user_password>se:same</user_password>",
        "url --url=http://ana:se:same@mirror:80/",
        "-----BEGIN PRIVATE KEY-----se:same-----END PRIVATE KEY-----",
        "#set root_pw = 'se:same'",
        "$getVar('db_password', 'se:same')",
    ];
    for (cheetah, secret) in hashes
        .map(|it| (it, hash))
        .into_iter()
        .chain(passwords.map(|it| (it.into(), "se:same")))
    {
        let mut site = CheetahTestSite::default();
        let tera = translate(&cheetah, &mut site).unwrap();
        assert_eq!(site.secrets, [secret]);
        assert!(
            tera.contains("params.secret") && !tera.contains(secret),
            "{tera}"
        );
    }
    assert_eq!(
        frozen("rootpw a\n$name {%", &mut CheetahTestSite::default()),
        "rootpw {{ params.secret }}\n$name {{ \"{%\" }}"
    );
}

#[test]
fn globals_are_found() {
    assert_eq!(
        globals_in("#set global $b = 1\n#set c = 2\n #set global a=3\n#def f"),
        ["a", "b"]
    );
}

const SCRAPS: &str = concat!(
    r"(#(if|else|elif|for a in|set a =|set global a =|end if|end for|raw|end raw|echo|slurp|break|\*|#)? ?",
    r"|\$(name|rack|servers|interfaces|a|getVar|SNIPPET)?|\.(split|keys|format)|'(a|%s|zone|é)?'",
    r#"|\*#|@@|rootpw | in |[\n\n\n :,.(){}\[\]'"\\+%!é1a-]){0,24}"#
);

proptest! {
    #![proptest_config(ProptestConfig { cases: 4000, rng_seed: RngSeed::Fixed(37), ..ProptestConfig::default() })]

    #[test]
    fn any_text_gives_a_template_or_one_of_its_lines(source in prop_oneof![4 => SCRAPS, 1 => ".{0,40}"]) {
        globals_in(&source);
        frozen(&source, &mut CheetahTestSite::default());
        match translate(&source, &mut CheetahTestSite::default()) {
            Ok(tera) => prop_assert_eq!(tera.matches("{% if ").count(), tera.matches("{% endif ").count()),
            Err(fault) => prop_assert!((1..=source.split(['\n', '\r']).count()).contains(&fault.line)),
        }
    }
}
