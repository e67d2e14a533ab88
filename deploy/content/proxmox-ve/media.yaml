arches:
  x86_64: {}
forms:
  - has: {.disk/info: ['^PRODUCTLONG=.?Proxmox VE']}
    boot: {kernel: boot/linux26, initrds: [boot/initrd.img]}
    version:
      - {file: .disk/info, find: '^RELEASE=\D?(\d+)\.(\d+)'}
