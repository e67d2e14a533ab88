{#- For a task that cannot serve two clusters in one job. It sets `machines`. #}
{%- set clusters = [host.labels.kubernetes for host in machines if host.labels.kubernetes | default(value="")] | unique | sort %}
{%- set why = "the job has machines of the clusters " ~ (clusters | join(sep=", ")) ~ "; give each cluster a job of its own" %}
{%- if clusters | length > 1 %}{{ throw(message=why) }}{% endif -%}
