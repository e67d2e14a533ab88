name: debian-12
version: 1.2.0
description: Installs Debian 12 (bookworm)
requires: [debian]
