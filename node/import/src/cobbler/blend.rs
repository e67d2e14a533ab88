//! Passes values from the settings to distros, profiles and systems as Cobbler does, and makes variables of them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::LazyLock;

use muster_input::read::{Content, InputNode};
use regex::{Captures, Regex};
use serde_json::Value;

use super::source::CobblerSource;
use crate::record::{SourceObject, is_empty, items_of, text_of};
use crate::site::is_secret;

pub const INHERIT: &str = "<<inherit>>";

/// The variable with the arguments of the installer's kernel, but for those that name the answer file.
pub const KERNEL_ARGS: &str = "cobbler_kernel_args";

/// The fields that the import itself reads.
pub const READ: &str = "autoinstall autoinstall_meta breed distro gateway hostname http_port initrd kernel kernel_options mgmt_classes \
    name_servers name_servers_search os_version owners parent profile repos serial_baud_rate serial_device server source_repos status \
    yum_post_install_mirror";

/// The maps in which the order of the keys counts, and from which `!key` removes one.
const MAPS: [&str; 3] = ["autoinstall_meta", "kernel_options", "kernel_options_post"];

static LATE: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"@@(\w+)@@").ok());
static LATE_OR_EARLY: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"@@(\w+)@@|\$\{(\w+)\}|\$(\w+)").ok());

pub type Variables = BTreeMap<String, Value>;

/// The values of an object, with those that it inherits.
#[derive(Clone, Default)]
pub struct Blend {
    fields: Variables,
    maps: BTreeMap<&'static str, Vec<(String, Value)>>,
}

impl Blend {
    /// The values of a child. Only the `wanted` fields are kept, so that a copy is cheap.
    pub fn child(&self, record: &SourceObject, wanted: &BTreeSet<String>) -> Self {
        let mut child = self.clone();
        for field in &record.fields {
            let name = field.name.as_str();
            if !wanted.contains(name) || name == "interfaces" {
                continue;
            }
            let value = value_of(&field.value);
            if value == INHERIT {
                // The settings have some values under another name.
                if !self.fields.contains_key(name)
                    && let Some(default) = self.fields.get(&format!("default_{name}"))
                {
                    child.set(name, default.clone());
                }
            } else if let Some(map) = MAPS.into_iter().find(|it| *it == name) {
                merge(child.maps.entry(map).or_default(), &field.value);
            } else {
                child.add(name, value);
            }
        }
        child
    }

    /// As in Cobbler, maps are merged by key and lists are joined.
    fn add(&mut self, name: &str, value: Value) {
        match (self.fields.get_mut(name), value) {
            (Some(Value::Object(old)), Value::Object(new)) => old.extend(new),
            (Some(Value::Array(old)), Value::Array(mut new)) => {
                new.retain(|it| !old.contains(it));
                old.extend(new);
            }
            // A sub-profile has the distro of its parent, whatever it says.
            (Some(_), _) if name == "distro" => {}
            (_, value) => self.set(name, value),
        }
    }

    pub fn set(&mut self, name: &str, value: impl Into<Value>) {
        self.fields.insert(name.to_owned(), value.into());
    }

    pub fn text(&self, name: &str) -> String {
        self.fields.get(name).map(text).unwrap_or_default()
    }

    pub fn list(&self, name: &str) -> Vec<String> {
        match self.fields.get(name) {
            Some(Value::Array(items)) => {
                items.iter().map(text).filter(|it| !it.is_empty()).collect()
            }
            _ => self
                .text(name)
                .split_whitespace()
                .map(str::to_owned)
                .collect(),
        }
    }

    /// The variables that the site has defined.
    pub fn meta(&self) -> &[(String, Value)] {
        self.maps.get("autoinstall_meta").map_or(&[], Vec::as_slice)
    }

    /// What a template sees, but for the NICs.
    pub fn variables(&self, source: &CobblerSource) -> Variables {
        let mut all = self.fields.clone();
        for (name, text) in self.computed(source) {
            all.insert(name.to_owned(), text.into());
        }
        all.extend(self.meta().iter().cloned());
        // Cobbler fills these in after rendering, and Muster renders only once.
        let mut filled = Variables::new();
        for (name, value) in &all {
            if let Some(text) = value.as_str().filter(|it| it.contains("@@")) {
                filled.insert(name.clone(), fill(&LATE, text, &all).into());
            }
        }
        all.extend(filled);
        let tree = all.get("tree").map(text).filter(|it| !it.is_empty());
        if self.is_debian()
            && let Some(tree) = &tree
        {
            let path = tree.splitn(4, '/').nth(3).map(|it| format!("/{it}"));
            all.insert(
                "install_source_directory".to_owned(),
                path.unwrap_or_default().into(),
            );
        }
        let arguments = fill(&LATE_OR_EARLY, &self.kernel_args(tree), &all);
        all.insert(KERNEL_ARGS.to_owned(), arguments.into());
        all
    }

    /// The variables that Cobbler makes from fields.
    fn computed(&self, source: &CobblerSource) -> BTreeMap<&'static str, String> {
        let mut all = BTreeMap::new();
        let mut server = self.text("server");
        if !server.is_empty() {
            let port = self.text("http_port");
            if !port.is_empty() && port != "80" {
                let _ = write!(server, ":{port}");
            }
            all.insert("http_server", server);
        }
        if self.fields.contains_key("autoinstall") {
            all.insert("kickstart", self.text("autoinstall"));
        }
        if let Some(hash) = self.fields.get("default_password_crypted") {
            all.insert("default_password_crypted", text(hash).replace("\\$", "$"));
        }
        for name in ["kernel_options", "kernel_options_post"] {
            let map = self.maps.get(name);
            all.insert(name, map.map(|it| words(it)).unwrap_or_default());
        }
        if self.text("breed") == "redhat" {
            let repos = self.repos(source);
            let is_wanted = self
                .fields
                .get("yum_post_install_mirror")
                .is_none_or(|it| is_on(&text(it)));
            let installed: &[Repo] = if is_wanted { &repos } else { &[] };
            all.insert("yum_repo_stanza", repos.iter().map(Repo::line).collect());
            all.insert("yum_config_stanza", script_for(installed));
        }
        all
    }

    pub fn is_debian(&self) -> bool {
        ["debian", "ubuntu"].contains(&self.text("breed").as_str())
    }

    /// What the arguments of Anaconda begin with.
    pub fn anaconda(&self) -> &'static str {
        if ["rhel3", "rhel4", "rhel5", "rhel6", "fedora16"]
            .contains(&self.text("os_version").as_str())
        {
            ""
        } else {
            "inst."
        }
    }

    fn kernel_args(&self, tree: Option<String>) -> String {
        let mut line = self
            .maps
            .get("kernel_options")
            .map(|it| words(it))
            .unwrap_or_default();
        if let Some(tree) = tree.filter(|_| self.text("breed") == "redhat") {
            let _ = write!(line, "{}repo={tree} ", self.anaconda());
        }
        if self.is_debian() {
            let name = [self.text("hostname"), self.text("name")]
                .into_iter()
                .find(|it| !it.is_empty())
                .unwrap_or_default();
            let (host, domain) = name.split_once('.').unwrap_or((&name, "local.lan"));
            let _ = write!(
                line,
                "hostname={host} domain={domain} suite={} ",
                self.text("os_version")
            );
        }
        let [device, speed] =
            ["serial_device", "serial_baud_rate"].map(|it| self.text(it).parse::<u32>().ok());
        let speed = speed.filter(|it| *it > 0);
        if device.is_some() || speed.is_some() {
            let _ = write!(
                line,
                "console=ttyS{},{}",
                device.unwrap_or(0),
                speed.unwrap_or(115_200)
            );
        }
        line.trim().to_owned()
    }

    /// The repositories of the profile and of the distro, each URL once.
    fn repos(&self, source: &CobblerSource) -> Vec<Repo> {
        let mut all = Vec::new();
        for name in self.list("repos") {
            all.extend(source.repos.get(&name).and_then(|it| Repo::of(&name, it)));
        }
        let of_distro = self.fields.get("source_repos").and_then(Value::as_array);
        for (pair, number) in of_distro.into_iter().flatten().zip(1..) {
            if let Some(url) = pair.get(1) {
                all.push(Repo {
                    name: format!("source-{number}"),
                    url: text(url),
                    ..Repo::default()
                });
            }
        }
        let mut seen = BTreeSet::new();
        all.retain(|repo| seen.insert(repo.url.clone()));
        all
    }
}

/// A repository of packages.
#[derive(Default)]
struct Repo {
    name: String,
    url: String,
    /// For its line in a kickstart.
    flags: String,
    /// For its section in the installed system.
    options: Vec<(String, Value)>,
}

impl Repo {
    /// None if it is not enabled.
    fn of(name: &str, record: &SourceObject) -> Option<Self> {
        let mut repo = Self {
            name: name.to_owned(),
            ..Self::default()
        };
        if let Some(options) = field(record, "yumopts") {
            merge(&mut repo.options, options);
        }
        let mut flags = String::from(" ");
        for (key, value) in &repo.options {
            let value = text(value);
            let _ = match key.as_str() {
                "enabled" if value != "1" => return None,
                "enabled" | "gpgcheck" | "gpgkey" => continue,
                "exclude" | "include" => write!(flags, " --{key}pkgs={}", value.replace(' ', ",")),
                _ => write!(flags, " {key}={value}"),
            };
        }
        if is_on(&field_text(record, "mirror_locally")) {
            repo.url = format!("http://@@http_server@@/cobbler/repo_mirror/{name}");
        } else {
            repo.url = field_text(record, "mirror");
            repo.flags = flags;
        }
        if let Some(priority) = field(record, "priority") {
            repo.options
                .push(("priority".to_owned(), value_of(priority)));
        }
        Some(repo)
    }

    fn line(&self) -> String {
        let Self {
            name, url, flags, ..
        } = self;
        format!("repo --name={name} --baseurl={url}{flags}\n")
    }

    fn section(&self) -> String {
        let Self { name, url, .. } = self;
        let mut section = format!("[{name}]\nname={name}\nbaseurl={url}\n");
        if self.options.iter().all(|(key, _)| key != "gpgcheck") {
            section += "gpgcheck=0\n";
        }
        for (key, value) in &self.options {
            let _ = writeln!(section, "{key}={}", text(value));
        }
        section
    }
}

/// A script that gives the installed system these repositories. Cobbler's own would fetch them from its server.
fn script_for(repos: &[Repo]) -> String {
    if repos.is_empty() {
        return String::new();
    }
    let file = String::from_iter(repos.iter().map(Repo::section));
    format!("cat >/etc/yum.repos.d/cobbler-config.repo <<'END'\n{file}END\n")
}

/// The maps of an object that may name variables, as texts.
pub fn with_variables(record: &SourceObject) -> impl Iterator<Item = String> {
    let maps = MAPS.iter().filter_map(|it| field(record, it));
    maps.map(|it| value_of(it).to_string())
        .filter(|it| it.contains(['$', '@']))
}

/// Replaces the variables that a pattern finds. Secrets stay out, because the result is none.
fn fill(pattern: &Option<Regex>, line: &str, variables: &Variables) -> String {
    let value = |found: &Captures<'_>| {
        let mut names = found.iter().skip(1).flatten();
        match names.find_map(|name| variables.get_key_value(name.as_str())) {
            Some((name, value)) if !is_secret(name, value) => text(value),
            _ => found[0].to_owned(),
        }
    };
    pattern.as_ref().map_or_else(
        || line.to_owned(),
        |it| it.replace_all(line, value).into_owned(),
    )
}

/// Adds a map, or a text such as `a=1 b`.
pub fn merge(map: &mut Vec<(String, Value)>, node: &InputNode) {
    let pair = |word: &str| {
        word.split_once('=').map_or_else(
            || (word.to_owned(), "".into()),
            |(key, it)| (key.to_owned(), it.into()),
        )
    };
    let new = match &node.content {
        Content::Map(fields) => Vec::from_iter(
            fields
                .iter()
                .map(|it| (it.name.clone(), value_of(&it.value))),
        ),
        _ => text_of(node)
            .unwrap_or_default()
            .split_whitespace()
            .map(pair)
            .collect(),
    };
    let mut removed = Vec::new();
    for (key, value) in new {
        if let Some(name) = key.strip_prefix('!').filter(|it| !it.is_empty()) {
            removed.push(name.to_owned());
        } else if let Some((_, old)) = map.iter_mut().find(|(known, _)| *known == key) {
            *old = value;
        } else {
            map.push((key, value));
        }
    }
    map.retain(|(key, _)| !removed.contains(key));
}

/// Options as on a command line, each with a space after it.
fn words(map: &[(String, Value)]) -> String {
    let word = |key: &str, value: &Value| match text(value).as_str() {
        "" | "~" => format!("{key} "),
        value if value.trim().contains(' ') => format!("{key}='{}' ", value.trim()),
        value => format!("{key}={} ", value.trim()),
    };
    let mut line = String::new();
    for (key, value) in map {
        // A list repeats its option, as in `console=tty0 console=ttyS0`.
        match value {
            Value::Array(items) => line.extend(items.iter().map(|it| word(key, it))),
            _ => line += &word(key, value),
        }
    }
    line
}

/// Null becomes the empty text, which is how Cheetah prints it. The reader has limited the depth.
pub fn value_of(node: &InputNode) -> Value {
    match &node.content {
        Content::Text(text) => text.as_str().into(),
        Content::Plain {
            value: Value::Null, ..
        } => "".into(),
        Content::Plain { value, .. } => value.clone(),
        Content::List(items) => items.iter().map(value_of).collect(),
        Content::Map(fields) => fields
            .iter()
            .map(|it| (it.name.clone(), value_of(&it.value)))
            .collect(),
    }
}

pub fn text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

pub fn is_on(text: &str) -> bool {
    ["true", "1", "yes", "y", "on"].contains(&text.to_lowercase().as_str())
}

/// A field that is not empty. It stays in the record.
pub fn field<'a>(record: &'a SourceObject, name: &str) -> Option<&'a InputNode> {
    record
        .fields
        .iter()
        .find(|it| it.name == name)
        .map(|it| &it.value)
        .filter(|it| !is_empty(it))
}

pub fn field_text(record: &SourceObject, name: &str) -> String {
    field(record, name)
        .and_then(text_of)
        .filter(|it| it != INHERIT)
        .unwrap_or_default()
}

pub fn field_texts(record: &SourceObject, name: &str) -> Vec<String> {
    field(record, name)
        .cloned()
        .into_iter()
        .flat_map(items_of)
        .filter_map(|it| text_of(&it))
        .collect()
}
