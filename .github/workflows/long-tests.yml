# The long tests, which take about 14 hours in all: docs/development/testing.md.
name: long-tests

on:
  schedule:
    - cron: "17 2 1,15 * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        # A job may take six hours, and the longest test takes two and a half.
        part: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, chaos]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: rust:1.100-bookworm
      options: --privileged --cgroupns=host --init --volume /mnt:/var/tmp
    env:
      XDG_CACHE_HOME: /var/tmp/cache
      TMPDIR: /var/tmp
      CARGO_INCREMENTAL: "0"
      LOCKED: --locked
    steps:
      - uses: actions/checkout@v4
        with:
          # The last release is built from its commit.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - if: matrix.part != 'chaos'
        run: |
          make labs build
          MUSTER_BIN=$PWD/target/bin/muster make test TESTS='long:: --partition count:${{ matrix.part }}/12'
      - if: matrix.part == 'chaos'
        run: make chaos MINUTES=20 SEED=${{ github.run_number }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-results-${{ matrix.part }}
          path: |
            target/nextest/*/junit.xml
            target/chaos
