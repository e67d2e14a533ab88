{% if params["install-early"] %}{% include "common/early.sh" %}{% endif -%}
