{% if params["install-late"] %}{{ render(template=params["install-late"]) }}{% endif -%}
