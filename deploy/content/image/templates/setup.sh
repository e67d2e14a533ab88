{#- What cloud-init cannot set in the same way in all distributions. It runs once, before packages are installed. -#}
{%- set arguments %}{% include "common/kernel-args" %}{% endset %}
{%- set mirrors = params.mirror | default(value={}) %}
{%- set infiniband %}{% include "common/infiniband" %}{% endset %}
{%- set infiniband = infiniband | from_yaml %}
{%- if infiniband %}
{% include "image/infiniband.sh" %}
{%- endif %}
{%- if params.network and not params["network-hook"] and not medium.facts.suite %}
{%- set network_by = medium.facts.network_by | default(value="") %}
{%- if network_by in ["", "network-manager"] %}
{% include "image/network-manager.sh" %}
{%- else %}
{% include "image/resolver.sh" %}
{%- endif %}
{%- endif %}
{%- if infiniband %}
{#- The image may have loaded the module before it had the rules. #}
udevadm control --reload
udevadm trigger --action=add --subsystem-match=net --attr-match=type=32
udevadm trigger --action=add --subsystem-match=pci --property-match=DRIVER=mlx4_core
modprobe ib_ipoib || echo "InfiniBand stays down, because the image lacks the module ib_ipoib" >&2
{%- endif %}
{%- if medium.facts.suite and mirrors.image %}
echo deb {{ mirrors.image | shell }} {{ medium.facts.suite | shell }} main non-free-firmware >/etc/apt/sources.list
{%- endif %}
{%- if params["http-proxy"] %}
proxy={{ params["http-proxy"] | shell }}
[ ! -d /etc/apt ] || printf 'Acquire::%s::Proxy "%s";\n' http "$proxy" https "$proxy" >/etc/apt/apt.conf.d/90proxy
[ ! -d /etc/dnf ] || echo "proxy=$proxy" >>/etc/dnf/dnf.conf
{%- set text %}{% include "common/apt-exemptions" %}{% endset %}
{%- if text %}
[ ! -d /etc/apt ] || {% include "common/print" %} >>/etc/apt/apt.conf.d/90proxy
{%- endif %}
{%- if params["proxy-credentials"] %}
{% include "common/proxy-credentials" %}{% include "common/proxy.sh" -%}
[ ! -d /etc/apt ] || muster_apt_login ""
[ ! -d /etc/dnf ] || muster_dnf_login ""
{%- endif %}
{%- endif %}
{%- if params["ca-certificates"] %}
{% include "common/certificates.sh" -%}
muster_trust_certificates ""
{%- endif %}
{%- if params.repositories %}
{% include "common/apt-repositories.sh" %}{% include "common/dnf-repositories.sh" -%}
[ ! -d /etc/apt ] || muster_apt_repositories ""
[ ! -d /etc/dnf ] || muster_dnf_repositories ""
{%- endif %}
{%- if params.locale %}
[ ! -e /etc/locale.gen ] || echo {{ params.locale | shell }} UTF-8 >>/etc/locale.gen
{%- endif %}
{%- if arguments and not medium.facts.suite and not medium.facts.root and not medium.facts.diskless_mib %}
{% include "common/keep-args.sh" %}
{%- endif %}
{%- if params.keyboard %}
if command -v setupcon >/dev/null; then
    sed -i s/^XKBLAYOUT=.*/XKBLAYOUT={{ params.keyboard | shell }}/ /etc/default/keyboard
    setupcon --keyboard-only --force --save
else
    echo KEYMAP={{ params.keyboard | shell }} >>/etc/vconsole.conf
fi
{%- endif %}
