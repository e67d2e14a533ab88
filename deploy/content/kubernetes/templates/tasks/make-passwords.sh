{% include "kubernetes/start.sh" %}
printf '%s\n' {{ params["kubernetes-passwords"] | default(value="") | shell }} | sed '/^$/d' >passwords
: >values
{% for release in params["kubernetes-charts"] -%}
{% for template in release.values | default(value=[]) -%}
printf '%s\n' {{ render(template=template) | shell }} >>values
{% endfor -%}
{% endfor -%}
grep -o '@password:[A-Za-z0-9_-]*@' values | sed 's/^@password://; s/@$//' | sort -u >wanted
cut -d = -f 1 passwords | sort | comm -13 - wanted >missing
[ -s missing ] || finish "no password is missing"
# With a letter first, YAML takes none for a number.
while read -r password; do printf '%s=p%s\n' "$password" "$(openssl rand -hex 16)"; done <missing >>passwords
cp passwords secrets/kubernetes-passwords
say "new passwords: $(paste -s -d ' ' missing)"
