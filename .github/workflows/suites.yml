# The short suites, whatever has changed: docs/development/testing.md.
name: suites

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.read.outputs.names }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: read
        run: echo "names=$(python3 -B chaos-tests/scripts/suites list)" >>"$GITHUB_OUTPUT"

  suite:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        name: ${{ fromJSON(needs.list.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # The tests need Debian 12 and root. They make network namespaces, and start systemd in containers.
    container:
      image: rust:1.100-bookworm
      options: --privileged --cgroupns=host --init --volume /var/tmp
    env:
      XDG_CACHE_HOME: /var/tmp/cache
      CARGO_INCREMENTAL: "0"
    steps:
      - uses: actions/checkout@v4
        with:
          # The last release is built from its commit.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make suite NAME=${{ matrix.name }} LOCKED=--locked
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-results-${{ matrix.name }}
          path: target/nextest/*/junit.xml
