name: debian-12
version: 1.0.0
description: Installs Debian 12 (bookworm)
requires: [debian]
