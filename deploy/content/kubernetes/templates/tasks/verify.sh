{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
{% set purpose = "verify" -%}
{% include "kubernetes/each-cluster.sh" %}
image={{ params["kubernetes-test-image"] | shell }}
test=test-{{ job.id }}-$(date +%s)
tests() { kube_once --namespace muster-test "$@" --selector "test=$test"; }

# pod NAME PART PLACE SCRIPT
pod() {
    cat <<END
---
apiVersion: v1
kind: Pod
metadata: {name: $1, namespace: muster-test, labels: {test: $test, part: $2} }
spec:
  $3
  restartPolicy: OnFailure
  activeDeadlineSeconds: 900
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  tolerations: [{operator: Exists}]
  securityContext: {runAsUser: 65534, runAsNonRoot: true, seccompProfile: {type: RuntimeDefault} }
  containers:
    - name: test
      image: "$image"
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]} }
      command:
        - sh
        - -c
        - >-
          $4
END
}
# The first domain to search is that of the namespace.
client="domain=\$(awk '/^search/ { print \$2 }' /etc/resolv.conf);
          until address=\$(timeout 3 nslookup -type=a $test.\$domain | awk 'named { print \$2; exit } /^Name/ { named = 1 }');
          echo \"the name gives: \$address\"; [ -n \"\$address\" ] && timeout 3 wget -q -O - http://\$address/hostname;
          do sleep 1; done"
have_all_ended() {
    tests get pods --field-selector status.phase!=Succeeded --output name >open || return
    ! grep -v "^pod/$test\$" open >&2
}

echo "$own_node" >nodes
kube get nodes --no-headers --output 'custom-columns=:.metadata.labels.muster/machine,:.metadata.name' >known
member() { awk -v uuid="$1" '$1 == uuid { print $2; found = 1 } END { exit !found }' known >>nodes || fail "$2 has no Node"; }
{% for host in machines -%}
{% if host.params["kubernetes-member"] | default(value="") == machine.labels.kubernetes -%}
member {{ host.uuid | shell }} {{ host.name | shell }}
{% endif -%}
{% endfor -%}
sort -u -o nodes nodes

cat >test.yaml <<END
apiVersion: v1
kind: Namespace
metadata: {name: muster-test, labels: {pod-security.kubernetes.io/enforce: restricted} }
---
apiVersion: v1
kind: Service
metadata: {name: $test, namespace: muster-test, labels: {test: $test} }
spec: {selector: {test: $test, part: server}, ports: [{port: 80, targetPort: 8080}]}
END
pod "$test" server "nodeSelector: {kubernetes.io/hostname: \"$own_node\"}" 'exec httpd -f -p 8080 -h /etc' >>test.yaml
while read -r place; do pod "$test-$place" client "nodeName: \"$place\"" "$client"; done <nodes >>test.yaml

poll 300 "the name servers" kubectl rollout status --namespace kube-system deployment/coredns --timeout=10s
trap 'tests delete pods,services --wait=false >/dev/null || true' EXIT
apply test.yaml >/dev/null
if ! poll 300 "pods to resolve a name and reach a service" have_all_ended; then
    kube_once get pods --all-namespaces --output wide
    kube_once get events --namespace muster-test
    tests logs --prefix --tail 3 || true
    if tests get pods | grep -q ImagePull; then
        fail "the Nodes cannot get $image; set kubernetes-test-image and retry, or add it to images.tar and run kubernetes-create"
    fi
    exit 1
fi
conclude "pods resolve a name and reach a service on: $(list nodes)"
