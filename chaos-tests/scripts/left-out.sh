#!/usr/bin/env bash
# Says how many tests `make test` has left out, and which commands run them.
#
#   left-out.sh NEXTEST…     the command that lists the tests
set -euo pipefail

list=("$@")
count() {
    "${list[@]}" --cargo-quiet --message-format json "$@" |
        jq '[."rust-suites"[].testcases[] | select(."filter-match".status == "matches")] | length'
}
all=$(count --ignore-default-filter)
gate=$(count --profile default)
long=$(count --profile long)
echo "$((all - gate)) long tests were left out:" \
    "\`make test-long\` runs $((long - gate)) of them, and \`make test-systems\` the other $((all - long))."
