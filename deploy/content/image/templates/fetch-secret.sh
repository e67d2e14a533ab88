{#- The installer of disk images has no TLS, and does not know the time. The agent needs neither. -#}
{%- set program = artifact(path="muster/agent-" ~ machine.arch, optional=true) if secret_files else false -%}
{%- set upload = "muster agent upload" ~ (" --arch arm64" if machine.arch == "arm64" else "") -%}
# fetch_secret PATH FILE: fetches a file of this machine by HTTPS from any node.
{%- if program %}
fetch_secret() {
    [ -x /tmp/muster-agent ] || fetch_agent
    /tmp/muster-agent fetch --help >/dev/null 2>&1 ||
        fail "the cluster's agent is too old to fetch secrets. Nothing was erased. Run: {{ upload }}"
    for pause in 0 2 8 20 30; do
        sleep "$pause"
        said=$(MUSTER_NODES={{ [it.https_url for it in nodes] | join(sep=",") | shell }} MUSTER_CA_SHA256={{ ca_sha256 }} \
            MUSTER_MACHINE={{ machine.uuid }} MUSTER_TOKEN={{ machine.token | shell }} /tmp/muster-agent fetch "$1" 2>&1 >"$2") &&
            echo "MUSTER-SECRET $1" && return
    done
    muster_report "" "no node sent $1 by HTTPS; check that the machine reaches that port from its own address: $said"
    again "no node sent $1 by HTTPS: $said"
}

# The digest makes plain HTTP safe. The wget of this busybox crashes on -T.
fetch_agent() {
    for pause in 0 2 8 20 30; do
        sleep "$pause"
        for url in{% for url in program.urls %} {{ url | shell }}{% endfor %}; do
            timeout 60 wget -q -O /tmp/muster-agent "$url" || continue
            case $(sha256sum /tmp/muster-agent) in {{ program.sha256 }}*) chmod 700 /tmp/muster-agent && return ;; esac
        done
    done
    again "no node sent the agent"
}
{%- else %}
fetch_secret() { fail "$1 has secrets, which need the agent. Nothing was erased. Run: {{ upload }}"; }
{%- endif %}
