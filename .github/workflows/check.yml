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
      image: rust:1.95-bookworm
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
      - name: Prepare git and Rust
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add clippy rustfmt
      - uses: actions/cache@v4
        with:
          path: |
            /var/tmp/cache/muster/rocksdb
            /var/tmp/cache/muster/releases
            /var/tmp/cache/muster/tools
          key: muster-${{ hashFiles('Cargo.lock', 'deploy/releases', 'deploy/build/*.sh') }}
          restore-keys: muster-
      - run: make check LOCKED=--locked
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-results
          path: target/nextest/*/junit.xml
