//! The texts that stand for Cobbler's own snippets, and those that make each install report.

/// The template with the report, as one command of a shell. It has no single quote and no `&`, for `trap` and for XML.
pub const REPORT_NAME: &str = "cobbler/report";
pub const REPORT: &str = concat!(
    r#"(unset http_proxy HTTP_PROXY all_proxy ALL_PROXY; auth="Authorization: Bearer {{ machine.token }}"; "#,
    // An installer with GNU's wget may lack `timeout`, and the wget of some busyboxes crashes on -T.
    r#"if type curl >/dev/null 2>/dev/null; then send="curl -fgsS -m 20 -o /dev/null -d"; "#,
    r#"elif wget --version >/dev/null 2>/dev/null; then send="wget -t 1 -T 20 -q -O /dev/null --post-data"; "#,
    r#"else send="timeout 20 wget -q -O /dev/null --post-data"; fi; for pause in 0 1 2 4 8 15 30 30 30; do sleep $pause; "#,
    r#"for url in{% for url in machine.urls %} "{{ url }}/report?status=done"{% endfor %}; do "#,
    r#"if $send installed --header "$auth" "$url"; then exit 0; fi; done; done; exit 1)"#,
);

/// Stands at the start of a `late_command`, until the answer file is rendered.
pub const LATE_MARK: &str = "MUSTER_REPORT_AT_EXIT";

/// Cobbler replaces a line `url --url=…` if the tree is on NFS. This is Cheetah in one line, as the replacement of a `Regex`.
pub const URL_OR_NFS: &str = "#if $$getVar('tree', '').startswith('nfs://')#nfs --server $${tree[6:].split(':')[0]} \
    --dir $${tree[6:].split(':')[-1]}#else#$0#end if#";

/// The language of an answer file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Format {
    Kickstart,
    Preseed,
    Autoyast,
}

impl Format {
    pub fn file(self) -> &'static str {
        match self {
            Self::Kickstart => "ks.cfg",
            Self::Preseed => "preseed.cfg",
            Self::Autoyast => "autoinst.xml",
        }
    }

    /// The answer file around a template. Only the rendered text shows whether it reports.
    pub fn answers(self, body: &str) -> String {
        let text = match self {
            Self::Kickstart => KICKSTART,
            Self::Preseed => PRESEED,
            Self::Autoyast => "{{- text -}}\n",
        };
        format!(
            "{{%- set text %}}{body}{{% endset -%}}\n{TRIM}{}",
            text.replace("MARK", LATE_MARK)
        )
    }
}

const TRIM: &str = r#"{%- if text is starting_with(pat="\n") %}{% set text = text | trim_start %}{% endif -%}
"#;

const KICKSTART: &str = r#"{{- text }}
{%- if "/report?status=done" not in text %}
%post --nochroot
{% include "cobbler/report" %}
{% if "%end" in text %}%end
{% endif %}
{%- endif -%}
"#;

const PRESEED: &str = r#"{%- set report %}trap 'test $? != 0 || {% include "cobbler/report" %}' EXIT;{% endset -%}
{{- text | replace(from="MARK", to=report) }}
{%- if "MARK" not in text %}
d-i preseed/late_command string {% include "cobbler/report" %}
{% endif -%}
"#;

const NETWORK_LINES: &str = r#"{%- set host = params.hostname | default(value="") -%}
{%- set all = params.network.ethernets if params.network else {} -%}
{#- Anaconda stops at a NIC that it does not find, and cannot find InfiniBand by its address. -#}
{%- set plain = [name for name, card in all if (card.addresses or card.dhcp4) and not card["infiniband-mode"]] -%}
{%- for name, card in all %}{% if name in plain -%}
network --device={% if card.match and card.match.macaddress %}{{ card.match.macaddress }}{% else %}{{ name }}{% endif %} --onboot=on
{%- if card.addresses and "." in card.addresses[0] %} --bootproto=static --ip={{ card.addresses[0] | split(pat="/") | first }}
{{- " --netmask=" }}{{ card.addresses[0] | netmask }}
{%- for route in card.routes | default(value=[]) %}{% if route.to == "default" and "." in route.via %} --gateway={{ route.via }}{% endif %}{% endfor %}
{%- if card.nameservers and card.nameservers.addresses %} --nameserver={{ card.nameservers.addresses | join(sep=",") }}{% endif %}
{%- elif card.dhcp4 %} --bootproto=dhcp
{%- else %} --noipv4 --ipv6={{ card.addresses[0] }}
{%- endif %}{% if host %} --hostname={{ host }}{% endif %}
{% endif %}{% endfor -%}
{%- if not plain -%}
network --bootproto=dhcp --onboot=on{% if host %} --hostname={{ host }}{% endif %}
{% endif -%}
"#;

const NETWORK_SCRIPT: &str = r#"{%- if params.network and has_template(name="el/network.sh") -%}
(
cd /
{{ render(template="el/network.sh") }}
)
{% endif -%}
"#;

const TALKING: &str = "pre_anamon post_anamon koan_environment post_koan_add_reinstall_entry cobbler_register download_config_files \
    download_config_files_deb func_install_if_enabled func_register_if_enabled";

const OTHERS: &str = "log_ks_pre log_ks_post log_ks_post_nochroot keep_files keep_cfengine_keys keep_rhn_keys keep_rudder_keys \
    keep_rudder_uuid keep_ssh_host_keys late_apt_repo_config preseed_apt_repo_config post_install_kernel_options \
    post_install_network_config_deb post_run_deb post_s390_reboot puppet_install_if_enabled puppet_register_if_enabled \
    redhat_register restore_boot_device save_boot_device";

/// The template for a snippet that is always replaced, and what the report says of it.
pub fn replacement(name: &str) -> Option<(String, &'static str)> {
    Some(match name {
        // It may follow a comment on its line.
        "kickstart_done" | "autoinstall_done" => (
            format!("\n{{% include \"{REPORT_NAME}\" %}}\n"),
            "It is replaced by the report to Muster.",
        ),
        "network_config" => (
            NETWORK_LINES.to_owned(),
            "It is replaced by `network` lines for the plain NICs of the param `network`, or for DHCP.",
        ),
        "post_install_network_config" => (
            NETWORK_SCRIPT.to_owned(),
            "It is replaced by `el/network.sh`, which writes profiles for NetworkManager (EL 8 and later). Run `muster content install \
             el`, or bonds, bridges, VLANs and routes are not set up.",
        ),
        "kickstart_start" | "autoinstall_start" | "pre_install_network_config" => (
            comment(name),
            "It is replaced by a comment: Muster needs no such step.",
        ),
        _ if TALKING.split_whitespace().any(|it| it == name) => (
            comment(name),
            "It is replaced by a comment, because it needs the Cobbler server.",
        ),
        _ => return None,
    })
}

/// Whether it comes with Cobbler, and an install can do without it.
pub fn is_dispensable(name: &str) -> bool {
    OTHERS.split_whitespace().any(|it| it == name)
}

pub fn comment(name: &str) -> String {
    format!("# Cobbler's snippet {name} is left out.\n")
}
