arches: {x86_64: {}}
forms:
  - has: {muster-agent: [], about.txt: []}
    boot: {kernel: vmlinuz, initrds: [initrd.img], shim: shim.efi, grub: grub.efi}
    version: [{file: about.txt, find: '(?m)^version: (.+)$'}]
fetch: {build: discovery}
