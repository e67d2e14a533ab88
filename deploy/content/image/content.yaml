name: image
version: 1.3.0
description: Writes a disk image that cloud-init sets up
requires: [common]
