name: ubuntu-22.04
version: 1.2.0
description: Installs Ubuntu Server 22.04
requires: [common, ubuntu]
