#!/usr/bin/env bash
# Prints the folder with schemathesis, openapi-python-client, mypy and ruff. The first time, pip installs them below
# ${XDG_CACHE_HOME:-$HOME/.cache}/muster/api-tools.
set -euo pipefail

wanted=$(dirname "${BASH_SOURCE[0]}")/../../api/tests/contract/requirements.txt
tools=${XDG_CACHE_HOME:-$HOME/.cache}/muster/api-tools

mkdir -p "$tools"
exec 9>"$tools.lock"
flock 9
if ! cmp -s "$wanted" "$tools/requirements.txt"; then
    echo "python-tools: installing with pip, in $tools" >&2
    python3 -m venv --clear "$tools"
    "$tools/bin/pip" install --quiet --disable-pip-version-check -r "$wanted" >&2
    cp "$wanted" "$tools/requirements.txt"
fi
echo "$tools/bin"
