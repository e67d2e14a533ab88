# Tests the files of a published release, as users download them: docs/development/releasing.md.
name: release

on:
  release:
    types: [published]

permissions:
  contents: read

jobs:
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: rust:1.100-bookworm
      # The package is tested in a container with systemd.
      options: --privileged --cgroupns=host --init --volume /var/tmp
    steps:
      - uses: actions/checkout@v4
        with:
          # The candidate is looked for in the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Download the files
        shell: bash
        run: |
          mkdir -p target/release-artifacts && cd target/release-artifacts
          download() {
            curl --fail --silent --show-error --location --retry 3 --remote-name \
              "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME/$1"
          }
          download SHA256SUMS
          while read -r _ name; do download "$name"; done <SHA256SUMS
      - name: Check that the record proves them and the tag
        run: git config --global --add safe.directory '*' && python3 -B chaos-tests/scripts/suites verify
      - uses: actions/setup-node@v4
        with:
          node-version-file: api/console/package.json
      - run: deploy/build/setup.sh && make release-package
