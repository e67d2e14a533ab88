{% include "common/forget.sh" -%}
