//! What the machine gets from each OS, with each example of each param and in each case. All tests share this.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use muster_storage::model::Param;
use serde_json::{Value, json};

use crate::folders::{Os, VALUES, merged, oses, yaml};
use crate::site::{ContentTestSite, machine};

pub static ALL: LazyLock<Vec<Rendering>> = LazyLock::new(|| {
    let renderer = Renderer::start();
    oses().flat_map(|os| renderer.all_of(os)).collect()
});

/// The scripts that have tests of their own. Expected renderings have only their names.
const SHARED: [&str; 5] = [
    "common/confirm-install.sh",
    "common/report.sh",
    "common/secret.sh",
    "common/disks.sh",
    "common/boot-order.sh",
];

/// In a case, the value of the variable `ipv6`. The test's node has no IPv6 subnet from which a machine could ask.
pub const IPV6_FILE: &str = "ipv6.yaml";

/// Why a rendering was made.
pub enum Purpose {
    /// To compare others with.
    Base,
    /// To try an example of a param.
    Example {
        param: &'static str,
        has_effect: bool,
    },
    /// To try a text that needs quotes.
    Odd,
    /// For a folder in `tests/`. It has the texts of [`SHARED`] by name.
    Case {
        dir: PathBuf,
        shared: Vec<(&'static str, String)>,
    },
}

pub struct Rendering {
    pub os: Os,
    pub purpose: Purpose,
    pub params: Value,
    /// Why the order was refused.
    pub refusal: Option<String>,
    /// The files by path, `kernel-args` and `checks`.
    pub texts: BTreeMap<&'static str, String>,
    /// The files that the firmware and the loader fetch.
    loaded: Vec<Value>,
}

impl Rendering {
    pub fn checks(&self) -> &str {
        self.texts.get("checks").map_or("", String::as_str)
    }

    pub fn is_accepted(&self) -> bool {
        self.refusal.is_none() && !self.checks().contains("error:")
    }

    pub fn finding(&self, what: &str) -> String {
        format!("{} with {}: {what}", self.os.name, self.params)
    }
}

/// The templates of the checks and the files of an OS, each after its path.
fn templates(os: Os) -> impl Iterator<Item = (&'static str, &'static String)> {
    let checks = os.bootenv.checks.iter().map(|name| ("checks", name));
    let files = os.bootenv.files.iter();
    checks.chain(files.map(|file| (file.path.as_str(), &file.template)))
}

struct Renderer {
    site: ContentTestSite,
    /// What differs from run to run, and what stands for it.
    changing: Vec<(String, &'static str)>,
}

impl Renderer {
    fn start() -> Self {
        let site = ContentTestSite::start();
        site.add_agent();
        site.replace(machine(&VALUES.base));
        let changing = [
            ("{{ agent.start | shell }}", "AGENT-START"),
            ("{{ machine.https_urls[0] }}", "https://NODE/machines/UUID"),
            ("{{ node.https_url }}", "https://NODE"),
            ("{{ ca_sha256 }}", "DIGEST"),
            ("{{ node.url }}", "http://NODE"),
            ("{{ machine.uuid }}", "UUID"),
        ];
        let changing = changing
            .map(|(text, word)| (site.evaluate(text).replace("<token>", "TOKEN"), word))
            .into();
        Self { site, changing }
    }

    fn all_of(&self, os: Os) -> Vec<Rendering> {
        // A case of the OS before may have had templates with the same names.
        self.site.replace(machine(&VALUES.base));
        self.site.add_hooks();
        let base = self.with(os, &os.base_params());
        let mut all = Vec::new();
        for param in os.params() {
            all.extend(self.examples(param, &base));
            for more in VALUES.beside.get(&param.name).into_iter().flatten() {
                let base = self.with(os, &merged(&base.params, more));
                all.extend(self.examples(param, &base));
                all.push(base);
            }
        }
        all.extend(VALUES.odd.iter().map(|(name, value)| Rendering {
            purpose: Purpose::Odd,
            ..self.with(os, &merged(&base.params, &json!({name: value})))
        }));
        all.push(base);
        let cases = os.tests().filter(|dir| dir.join("site.yaml").exists());
        all.extend(cases.map(|dir| self.case(os, &dir)));
        all
    }

    fn examples(&self, param: &'static Param, base: &Rendering) -> Vec<Rendering> {
        let examples = param
            .schema
            .as_ref()
            .and_then(|it| it["examples"].as_array());
        let param = param.name.as_str();
        let examples =
            examples.unwrap_or_else(|| panic!("the schema of `{param}` has no examples"));
        let tried = examples.iter().map(|value| {
            let mut it = self.with(base.os, &merged(&base.params, &json!({param: value})));
            let has_effect = (&it.texts, &it.loaded) != (&base.texts, &base.loaded);
            it.purpose = Purpose::Example { param, has_effect };
            it
        });
        tried.collect()
    }

    fn case(&self, os: Os, dir: &Path) -> Rendering {
        let text = fs::read_to_string(dir.join("site.yaml")).unwrap();
        let documents =
            serde_saphyr::iter_from_str_with_options::<Value>(&text, serde_saphyr::serde_yaml!());
        let documents = documents.map(Result::unwrap);
        let (machines, others): (Vec<_>, Vec<_>) =
            documents.partition(|it| it["kind"] == "machine");
        if !others.is_empty() {
            self.site.replace(machine(&VALUES.base));
            let others = Vec::from_iter(others.iter().map(Value::to_string));
            self.site
                .operator()
                .apply(&format!("---\n{}", others.join("\n---\n")));
        }
        let mut rendering = self.render(os, &machines[0]);
        if dir.join(IPV6_FILE).exists() {
            rendering.texts = self.texts_with_ipv6(os, &yaml(&dir.join(IPV6_FILE)));
            // The order was checked as for IPv4. What counts is the check at the boot.
            let checks = rendering.checks();
            rendering.refusal = checks.contains("error:").then(|| checks.to_owned());
        }
        let shared = SHARED.map(|name| (name, self.steady(os, &self.site.render(name).unwrap())));
        rendering.purpose = Purpose::Case {
            dir: dir.to_owned(),
            shared: shared.into(),
        };
        rendering
    }

    /// The texts of the present machine as if it had booted by IPv6.
    fn texts_with_ipv6(&self, os: Os, ipv6: &Value) -> BTreeMap<&'static str, String> {
        let render = |source: &str| {
            let source = format!("{{% set ipv6 = {ipv6} %}}{source}");
            let text = self.site.evaluate(&source).replace("<token>", "TOKEN");
            self.steady(os, &text)
        };
        let line = render(&os.bootenv.kernel_args);
        let line = line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n";
        let files = templates(os)
            .map(|(path, template)| (path, render(&format!("{{% include {template:?} %}}"))));
        files.chain([("kernel-args", line)]).collect()
    }

    fn with(&self, os: Os, params: &Value) -> Rendering {
        let params = params.to_string().replace("SYSTEM", os.name);
        self.render(os, &machine(&serde_json::from_str(&params).unwrap()))
    }

    fn render(&self, os: Os, machine: &Value) -> Rendering {
        let refusal = self.site.assign(os, machine);
        let explained = self.site.explain();
        let mut it = Rendering {
            os,
            purpose: Purpose::Base,
            params: machine["params"].clone(),
            refusal,
            texts: BTreeMap::new(),
            loaded: ["kernel", "loaders", "secure_boot"]
                .map(|key| explained[key].clone())
                .into(),
        };
        match explained["kernel_args"].as_str() {
            Some(line) => drop(
                it.texts
                    .insert("kernel-args", self.steady(os, line.trim()) + "\n"),
            ),
            None => drop(it.refusal.get_or_insert_with(|| explained.to_string())),
        }
        for (path, template) in templates(os) {
            match self.site.render(template) {
                Ok(text) => drop(it.texts.insert(path, self.steady(os, &text))),
                Err(problem) => drop(it.refusal.get_or_insert(problem)),
            }
        }
        it
    }

    /// A text as it is in every run, and for every OS of a family.
    fn steady(&self, os: Os, text: &str) -> String {
        let mut text = text.replace(&format!("/media/{}", os.name), "/media/SYSTEM");
        for (changing, word) in &self.changing {
            text = text.replace(changing, word);
        }
        text
    }
}
