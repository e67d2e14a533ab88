# Muster's installer runs this before it writes: see `muster.script` in installer.sh.
{%- set secret_files %}{% include "image/secret-files" %}{% endset %}
{% include "common/report.sh" %}
{% include "common/disks.sh" %}
{% include "common/confirm-install.sh" %}
{% include "image/fetch-secret.sh" -%}
for file in user-data network-config; do
    [ "$(head -c 11 "/tmp/files/seed/$file" 2>/dev/null)" != https_only ] || fetch_secret $file "/tmp/files/seed/$file"
done
{%- if params["install-early"] %}
{%- if "early.sh" in secret_files %}
fetch_secret early.sh /tmp/early.sh
. /tmp/early.sh
{% else %}
{% include "common/early.sh" -%}
{% endif -%}
muster_early || again "the script of param install-early has not succeeded"
{%- endif %}
wanted=$(set +o pipefail && muster_disks) || again "no disk was chosen"
before_writing() { muster_confirm_install || again "no node has confirmed the install"; }
# Older installers do not call it.
before_writing
{%- if medium.facts.suite %}
labels="$labels root"
{%- endif %}
