# muster_early: runs the script of install-early. That may change disks, so a node must confirm the install first.
muster_early() (
    muster_confirm_install || exit 1
    {%- set script_template = params["install-early"] %}
    {%- set text %}{% include "common/script" %}{% endset %}
    {% include "common/print" %} >/tmp/muster-early
    chmod 700 /tmp/muster-early
    /tmp/muster-early </dev/null >&2 && exit 0
    muster_report failed "the script of param install-early ended with status $?. The installer has erased nothing."
    exit 1
)
