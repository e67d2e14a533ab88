name: debian-13
version: 1.2.0
description: Installs Debian 13 (trixie)
requires: [debian]
