name: ubuntu-24.04
version: 1.2.0
description: Installs Ubuntu Server 24.04
requires: [common, ubuntu]
