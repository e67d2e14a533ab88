{% set keys %}{% include "common/keys" %}{% endset -%}
{% set host %}{% include "common/hostname" %}{% endset -%}
{% include "common/report.sh" %}
hostname {{ (host[:56] ~ "-rescue") | shell }}
printf '127.0.0.1 localhost %s\n' "$(hostname)" >/etc/hosts
printf '%s\n' {{ keys | shell }} >/root/.ssh/authorized_keys
{%- if params["http-proxy"] %}
printf 'Acquire::http::Proxy "%s";\n' {{ params["http-proxy"] | shell }} >/etc/apt/apt.conf.d/90proxy
{%- endif %}

key=$(ssh-keygen -l -f /etc/ssh/ssh_host_ed25519_key.pub | cut -d ' ' -f 2)
text="the rescue system is up: ssh root@$(hostname -I | cut -d ' ' -f 1), host key $key"
echo "MUSTER-RESCUE $text"
muster_report done "$text" && echo MUSTER-REPORTED
{%- if params["root-password-hash"] %}
{% include "common/secret.sh" -%}
# The hash comes by HTTPS. The keys work without it, so a failure must not fail the boot.
(
    muster_report() { echo "MUSTER-RESCUE root has no password: $2" >&2; }
    hash=$(muster_secret root-password-hash) && echo "root:$hash" | chpasswd --encrypted
)
{%- endif %}
{%- if agent is defined %}
sh -c {{ agent.start | shell }}
{%- endif %}
