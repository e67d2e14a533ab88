name: image
version: 1.6.0
description: Writes a disk image or a root archive that cloud-init sets up
requires: [common]
