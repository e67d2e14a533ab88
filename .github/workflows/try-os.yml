# Installs each OS that can be downloaded freely: docs/guides/os/try-an-os.md. RHEL needs a subscription, and Talos has
# no SSH server. The runner needs 16 GB of memory, and 30 GB of disk for the DVDs of Oracle Linux.
name: try-os

on:
  schedule:
    - cron: "17 2 * * 3"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  install:
    strategy:
      fail-fast: false
      matrix:
        os:
          - alma-9
          - alma-10
          - debian-12
          - debian-13
          - fedora
          - image
          - rocky-10
          - ubuntu-22.04
          - ubuntu-24.04
          - ubuntu-26.04
        # `muster media add` cannot fetch these, or cannot verify them without a checksum or a key.
        include:
          - os: centos-stream-9
            sums: https://mirror.stream.centos.org/9-stream/BaseOS/x86_64/iso/SHA256SUM
          - os: centos-stream-10
            sums: https://mirror.stream.centos.org/10-stream/BaseOS/x86_64/iso/SHA256SUM
          - os: rocky-9
            sums: https://download.rockylinux.org/pub/rocky/9/isos/x86_64/CHECKSUM
          - os: oracle-9
            iso: https://yum.oracle.com/ISOS/OracleLinux/OL9/u6/x86_64/OracleLinux-R9-U6-x86_64-dvd.iso
          - os: oracle-10
            iso: https://yum.oracle.com/ISOS/OracleLinux/OL10/u1/x86_64/OracleLinux-R10-U1-x86_64-dvd.iso
          - os: proxmox-ve
            proxmox: https://enterprise.proxmox.com/iso
            firmware: bios
          - os: fedora-coreos
            stream: https://builds.coreos.fedoraproject.org/streams/stable.json
          - os: flatcar
            keyring: https://www.flatcar.org/security/image-signing-key/Flatcar_Image_Signing_Key.asc
    name: ${{ matrix.os }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # A privileged container has the host's /dev/kvm. /mnt is the larger disk of a runner.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --volume /mnt:/var/tmp
    env:
      XDG_CACHE_HOME: /var/tmp/cache
      CARGO_INCREMENTAL: "0"
      OS: ${{ matrix.os }}
      FIRMWARE: ${{ matrix.firmware }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - name: Download what Muster does not fetch itself
        env:
          ISO_URL: ${{ matrix.iso }}
          SUMS_URL: ${{ matrix.sums }}
          PROXMOX_URL: ${{ matrix.proxmox }}
          STREAM_URL: ${{ matrix.stream }}
          KEYRING_URL: ${{ matrix.keyring }}
        shell: bash
        run: |
          download() { curl --fail --silent --show-error --location --retry 3 "$@"; }
          if [ -n "$SUMS_URL" ]; then
            digest=$(download "$SUMS_URL" | grep -e '-boot\.iso' | grep -oE '[0-9a-f]{64}' | tail -n 1)
            echo "MEDIA=--sha256 $digest" >>"$GITHUB_ENV"
          fi
          if [ -n "$PROXMOX_URL" ]; then
            # Older ISOs are removed.
            ISO_URL=$PROXMOX_URL/$(download "$PROXMOX_URL/SHA256SUMS" | grep -oE 'proxmox-ve_9[0-9.-]+\.iso' | sort -V | tail -n 1)
          fi
          if [ -n "$STREAM_URL" ]; then
            apt-get update -qq && apt-get install -qq --yes jq
            ISO_URL=$(download "$STREAM_URL" | jq --raw-output .architectures.x86_64.artifacts.metal.formats.iso.disk.location)
          fi
          if [ -n "$ISO_URL" ]; then
            download --output "/var/tmp/${ISO_URL##*/}" "$ISO_URL"
            echo "ISO=/var/tmp/${ISO_URL##*/}" >>"$GITHUB_ENV"
          fi
          if [ -n "$KEYRING_URL" ]; then
            download --output /var/tmp/keyring.asc "$KEYRING_URL"
            echo "MEDIA=--keyring /var/tmp/keyring.asc" >>"$GITHUB_ENV"
          fi
      - run: make try-os LOCKED=--locked && cat target/proof.txt >>"$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: logs-${{ matrix.os }}
          path: target/try-os
