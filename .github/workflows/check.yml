# The gate: docs/development/testing.md.
name: check

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: check-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
      - id: prepare
        uses: ./.github/actions/prepare
      - run: make check LOCKED=--locked
      - if: steps.prepare.outputs.cache-key
        uses: actions/cache/save@v4
        with:
          # The same paths as in the action `prepare`.
          path: |
            /usr/local/cargo/registry
            /var/tmp/cache/muster/rocksdb
            /var/tmp/cache/muster/releases
            /var/tmp/cache/muster/tools
            target/debug
          key: ${{ steps.prepare.outputs.cache-key }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-results
          path: target/nextest/*/junit.xml
