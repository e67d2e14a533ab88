name: image
version: 1.5.2
description: Writes a disk image or a root archive that cloud-init sets up
requires: [common]
