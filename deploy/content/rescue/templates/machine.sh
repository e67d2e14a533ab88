{% set keys %}{% include "common/keys" %}{% endset -%}
{% set host %}{% include "common/hostname" %}{% endset -%}
{% include "common/report.sh" %}
hostname {{ (host[:56] ~ "-rescue") | shell }}
printf '127.0.0.1 localhost %s\n' "$(hostname)" >/etc/hosts
printf '%s\n' {{ keys | shell }} >/root/.ssh/authorized_keys
{%- if params["root-password-hash"] %}
echo root:{{ params["root-password-hash"] | shell }} | chpasswd --encrypted
{%- endif %}
{%- if params["http-proxy"] %}
printf 'Acquire::http::Proxy "%s";\n' {{ params["http-proxy"] | shell }} >/etc/apt/apt.conf.d/90proxy
{%- endif %}

key=$(ssh-keygen -l -f /etc/ssh/ssh_host_ed25519_key.pub | cut -d ' ' -f 2)
text="the rescue system is up: ssh root@$(hostname -I | cut -d ' ' -f 1), host key $key"
echo "MUSTER-RESCUE $text"
muster_report done "$text" && echo MUSTER-REPORTED
{%- if agent is defined %}
sh -c {{ agent.start | shell }}
{%- endif %}
