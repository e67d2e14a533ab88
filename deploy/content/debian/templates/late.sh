{% if params["install-late"] %}{% include "common/late-script" %}{% endif -%}
