{% include "kubernetes/start.sh" %}
{% include "kubernetes/version.sh" %}
{% include "kubernetes/download.sh" %}
{% include "kubernetes/programs.sh" %}
fetch_programs
say "the programs of $version are there"
