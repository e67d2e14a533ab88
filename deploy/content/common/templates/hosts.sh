{#- Gives the names of the OS to `own_address`. cloud-init must then leave the file alone, or it adds 127.0.1.1 at each boot. -#}
{%- set host %}{% include "common/hostname" %}{% endset -%}
{%- set domain %}{% include "common/domain" %}{% endset -%}
{%- set names = (host ~ "." ~ domain ~ " " ~ host) if domain else host -%}
other_hosts=$(grep -sv '^127\.0\.1\.1[[:space:]]' /etc/hosts || echo '127.0.0.1 localhost')
printf '%s\n' "$other_hosts" {{ (own_address ~ " " ~ names) | shell }} >/etc/hosts
