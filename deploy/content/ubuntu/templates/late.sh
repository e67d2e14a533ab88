set -e
. /run/muster/report.sh
{%- if params["install-storage"] %}
{% include "common/storage-mount-kept.sh" -%}
muster_mount_kept /target
{%- endif %}
{%- if params["ca-certificates"] %}
{% include "common/certificates.sh" -%}
muster_trust_certificates /target curtin in-target --target=/target --
{%- endif %}
{%- if params["http-proxy"] and params["proxy-credentials"] %}
. /run/muster/proxy-credentials
{% include "common/proxy.sh" -%}
muster_apt_login /target
{%- endif %}
{%- if params["ca-certificates"] or params["proxy-credentials"] %}
apt_conf=/target/etc/apt/apt.conf.d/94curtin-config
[ ! -e $apt_conf ] || sed -i '\|"/run/muster|d' $apt_conf
{%- endif %}
{#- The key `network` would change the network of the installer too, which might then reach no node. #}
{%- if params.network or params["network-hook"] or ipv6 %}
cd /target/etc
rm -f netplan/*.yaml cloud/cloud.cfg.d/90-installer-network.cfg
echo 'network: {config: disabled}' >cloud/cloud.cfg.d/99-muster-network.cfg
{%- if params["network-hook"] %}
{% set text = render(template=params["network-hook"], format="yaml") %}{% include "common/print" %} >netplan/50-muster.yaml
{%- elif not params.network %}
echo 'network: {version: 2, ethernets: {boot: {match: {macaddress: "{{ ipv6.mac | default(value=machine.mac) }}"}, dhcp6: true}{{ "}}" }}' >netplan/50-muster.yaml
{%- else %}
cat >netplan/50-muster.yaml <<'END'
{%- set netplan %}{% include "common/netplan" %}{% endset %}
network:
  {{ netplan | trim | indent(width=2) }}
END
{%- endif %}
chmod 600 netplan/50-muster.yaml
{%- set has_netplan = true %}
{%- set infiniband %}{% include "common/infiniband" %}{% endset %}
{%- set infiniband = infiniband | from_yaml %}
{%- if infiniband %}
cd /target
{% filter trim %}{% include "common/infiniband.sh" %}{% endfilter %}
{%- endif %}
{%- endif %}
{%- set arguments %}{% include "common/kernel-args" %}{% endset %}
{%- if '"' in arguments %}
{%- set keep %}{% include "common/keep-args.sh" %}{% endset %}
curtin in-target --target=/target -- sh -ec {{ keep | trim | shell }}
{%- endif %}
{% include "common/host-keys.sh" -%}
muster_host_keys /target
{% if params["install-agent"] and agent is defined %}{% include "common/agent.sh" -%}
muster_agent curtin in-target --target=/target --
{% endif -%}
{% if params["install-late"] %}{% include "common/late.sh" -%}
muster_late /target curtin in-target --target=/target --
{% endif -%}
{% include "common/boot-order.sh" -%}
muster_notes=/run/muster/notes
muster_boot_order curtin in-target --target=/target --
sync
muster_report done "$(echo installed $(cat $muster_notes 2>/dev/null))"
