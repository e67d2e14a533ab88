name: fedora
version: 1.2.0
description: Installs Fedora
requires: [common, el]
