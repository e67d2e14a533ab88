name: ubuntu-26.04
version: 1.2.0
description: Installs Ubuntu Server 26.04
requires: [common, ubuntu]
