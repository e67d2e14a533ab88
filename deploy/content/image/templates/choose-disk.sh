# Muster's installer runs this before it writes: see `muster.script` in installer.sh.
{% include "common/report.sh" %}
{% include "common/disks.sh" %}
{% include "common/confirm-install.sh" %}
{%- if params["install-early"] %}
{% include "common/early.sh" -%}
muster_early || again "the script of param install-early has not succeeded"
{%- endif %}
wanted=$(set +o pipefail && muster_disks) || again "no disk was chosen"
before_writing() { muster_confirm_install || again "no node has confirmed the install"; }
# Older installers do not call it.
before_writing
{%- if medium.facts.suite %}
labels="$labels root"
{%- endif %}
