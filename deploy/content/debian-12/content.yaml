name: debian-12
version: 1.1.0
description: Installs Debian 12 (bookworm)
requires: [debian]
