# muster_host_keys ROOT: lets the new system at ROOT report its SSH host keys at its first boot.
muster_host_keys() (
    units=$1/etc/systemd/system
    mkdir -p "$1/etc/muster" "$units/multi-user.target.wants"
    : >"$1/etc/muster/host-keys" && chmod 700 "$1/etc/muster/host-keys"
    {%- set text %}{% include "common/host-keys-script" %}{% endset %}
    {%- set text = text | trim %}
    # shellcheck disable=SC2016 # The new system expands these.
    {% include "common/print" %} >"$1/etc/muster/host-keys"
    {%- set text %}{% include "common/host-keys.service" %}{% endset %}
    {%- set text = text | trim %}
    {% include "common/print" %} >"$units/muster-host-keys.service"
    ln -sf ../muster-host-keys.service "$units/multi-user.target.wants/muster-host-keys.service"
)
