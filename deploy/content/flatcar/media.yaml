like: ignition
vars:
  download_site: https://stable.release.flatcar-linux.net
forms:
  - has:
      flatcar_production_pxe.vmlinuz: ["${header}"]
    boot: {kernel: flatcar_production_pxe.vmlinuz, initrds: [flatcar_production_pxe_image.cpio.gz]}
    version:
      - {file: version.txt, find: '^FLATCAR_VERSION=(\S+)'}
# The pack has no key, because Flatcar replaces its signing subkey every year or two.
fetch:
  listed:
    mirror: flatcar-releases
    folder: ${arch}-usr/current
    signatures: [.sig]
    files:
      flatcar_production_pxe.vmlinuz: flatcar_production_pxe.vmlinuz
      flatcar_production_pxe_image.cpio.gz: flatcar_production_pxe_image.cpio.gz
      flatcar_production_image.bin.bz2: flatcar_production_image.bin.bz2
      version.txt: version.txt
