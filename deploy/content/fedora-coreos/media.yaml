like: ignition
forms:
  - has:
      coreos/kargs.json: ['coreos\.liveiso=fedora-coreos-']
      images/pxeboot/rootfs.img: []
      images/pxeboot/vmlinuz: ["${header}"]
    boot: {kernel: images/pxeboot/vmlinuz, initrds: [images/pxeboot/initrd.img]}
    version:
      - {file: coreos/kargs.json, find: 'coreos\.liveiso=fedora-coreos-([\w.]+)'}
