. "${BASH_SOURCE[0]%/*}/../../common/tests/checkers.sh"

talosctl=$cache/talosctl/talosctl
[ -x "$talosctl" ] || { echo "talosctl is missing; run: make content-lab" >&2; exit 1; }

# The configs of the tests have words in place of keys.
"$talosctl" gen secrets --force --output-file secrets.yaml >&2
as_json <secrets.yaml | "$python/python" -c '
import json, sys
secrets = json.load(sys.stdin)
for word, key in [("MACHINE-TOKEN", secrets["trustdinfo"]["token"]), ("MACHINE-CA", secrets["certs"]["os"]["crt"]),
                  ("CLUSTER-TOKEN", secrets["secrets"]["bootstraptoken"]), ("CLUSTER-CA", secrets["certs"]["k8s"]["crt"])]:
    print(f"s|{word}|{key}|")' >keys.sed

[ $# -gt 0 ]
for rendering; do
    is_new "$rendering/config.yaml" || continue
    sed -f keys.sed "$rendering/config.yaml" >config.yaml
    "$talosctl" validate -m metal --strict -c config.yaml >&2
done
echo '`talosctl validate`'
