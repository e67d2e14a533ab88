#!/usr/bin/env bash
# Checks the OpenAPI document against a throw-away node: with a generated Python client, and with schemathesis.
#
#   test-api.sh BINARY     EXAMPLES is the number of generated requests for each operation, SEED their seed
#
# The tools are installed once, in ${XDG_CACHE_HOME:-$HOME/.cache}/muster/api-tools.
set -euo pipefail

binary=$(realpath "${1:?usage: $0 BINARY}")
tests=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../api/tests/contract")
tools=${XDG_CACHE_HOME:-$HOME/.cache}/muster/api-tools

mkdir -p "$tools"
(
    flock 9
    if ! cmp -s "$tests/requirements.txt" "$tools/requirements.txt"; then
        echo "test-api: installing schemathesis, openapi-python-client and mypy with pip, in $tools"
        python3 -m venv --clear "$tools"
        "$tools/bin/pip" install --quiet --disable-pip-version-check -r "$tests/requirements.txt"
        cp "$tests/requirements.txt" "$tools"
    fi
) 9>"$tools.lock"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
# The node gets generated URLs for webhooks and providers. In a network of its own it can call none of them.
PATH=$tools/bin:$PATH PYTHONHASHSEED=0 unshare --map-root-user --net \
    sh -c 'ip link set lo up && exec "$@"' - python -B "$tests/main.py" "$binary"
