# Muster's installer runs this before it writes: see `muster.script` in installer.sh.
{% include "common/report.sh" %}
{% include "common/disks.sh" %}
wanted=$(set +o pipefail && muster_disks) || again "no disk was chosen"
{%- if medium.facts.suite %}
labels="$labels root"
{%- endif %}
