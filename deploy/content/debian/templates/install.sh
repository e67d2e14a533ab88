#!/bin/sh
# Runs in debian-installer, once for each stage. The kernel arguments start the first stage, and that one plans the
# others. So the commands of the preseed file stay free for hooks.
. /usr/share/debconf/confmodule
self=/tmp/install.sh
files=/tmp/muster

{% include "common/report.sh" %}
{% include "common/host-keys.sh" %}
{% include "debian/failures.sh" %}
{% include "debian/start.sh" %}
{% include "debian/disks.sh" %}
{% include "debian/system.sh" %}
# The disks are unmounted by now. A machine that restarts without this report would be installed again.
stage_done() {
    sync
    for round in $(seq 30); do
        muster_report done "$(echo Debian is installed. $(cat $files/notes 2>/dev/null))" && return
    done
    stop "Debian is installed, but no node took the report. Cancel the install before you restart the machine."
}

"stage_$1" "${2:-}"
