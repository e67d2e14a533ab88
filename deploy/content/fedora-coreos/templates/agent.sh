{%- if params["install-agent"] and agent is defined -%}
{{ agent.install }}
{% endif -%}
