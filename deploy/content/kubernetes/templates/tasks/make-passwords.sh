{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
{% if not releases -%}
finish "there are no charts to install"
{% endif -%}
# The cluster has a copy, because the profile may have been deleted, or restored from an older backup of Muster.
printf '%s\n' {{ params["kubernetes-passwords"] | default(value="") | shell }} | sed '/^$/d' >of-profile
read_copy() { kube get secret muster-passwords --namespace kube-system --ignore-not-found --output "jsonpath={.data.$1}"; }
read_copy passwords >encoded
base64 -d encoded | awk '!seen[$0]++' of-profile - >passwords
# The releases whose passwords are all in the copy.
read_copy releases >encoded
base64 -d encoded >covered

cut -d = -f 1 passwords | sort >known
uniq -d known >conflicts
if [ -s conflicts ]; then
    fault "These passwords differ between the profile and the cluster: $(list conflicts)"
    fault "To keep the cluster's, unset kubernetes-passwords. To change them, delete the Secret muster-passwords in kube-system"
fi
touch missing

# release NAME NAMESPACE VALUES…
release() {
    printf '%s\n' "$@" | grep -o '@password:[A-Za-z0-9_-]*@' | sed 's/^@password://; s/@$//' | sort -u >wanted
    comm -13 known wanted >unknown
    cat unknown >>missing
    ! grep -qxF "$2/$1" covered || return 0
    echo "$2/$1" >>covered
    [ -s unknown ] || return 0
    # Without the copy, a new password cannot be told from a lost one.
    installed=$(kube get secrets --namespace "$2" --selector "owner=helm,name=$1" --output name)
    [ -z "$installed" ] ||
        fault "The release $1 is installed, but these passwords are unknown: $(list unknown). Add them to kubernetes-passwords"
}
{% for release in releases -%}
release {{ release.name | shell }} {{ release.namespace | default(value="default") | shell }}
{%- for template in release.values | default(value=[]) %} {{ render(template=template) | shell }}{% endfor %}
{% endfor -%}
stop_at_faults

sort -u -o missing missing
# With a letter first, YAML takes none for a number.
while read -r password; do printf '%s=p%s\n' "$password" "$(openssl rand -hex 16)"; done <missing >>passwords
cat >secret.yaml <<END
apiVersion: v1
kind: Secret
metadata: {name: muster-passwords, namespace: kube-system}
data: {passwords: "$(base64 -w 0 passwords)", releases: "$(base64 -w 0 covered)"}
END
apply secret.yaml
cmp -s passwords of-profile || cp passwords secrets/kubernetes-passwords
[ -s missing ] || finish "no password is missing"
say "new passwords: $(list missing)"
