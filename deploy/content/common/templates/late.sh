# muster_late ROOT COMMAND…: runs the script of install-late in the new system at ROOT, which COMMAND enters.
muster_late() (
    script=/root/muster-late root=$1
    shift
    {%- set text %}{% include "common/late-script" %}{% endset %}
    {% include "common/print" %} >"$root$script"
    chmod 700 "$root$script"
    "$@" "$script" </dev/null && rm "$root$script" && exit 0
    muster_report failed "the script of param install-late ended with status $?"
    exit 1
)
