arches: {x86_64: {kernel: vmlinuz}, arm64: {kernel: Image}}
forms:
  - has: {muster-agent: [], about.txt: []}
    boot: {kernel: '${kernel}', initrds: [initrd.img], shim: shim.efi, grub: grub.efi}
    version: [{file: about.txt, find: '(?m)^version: (.+)$'}]
fetch: {build: discovery}
