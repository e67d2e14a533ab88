name: fedora
version: 1.1.0
description: Installs Fedora
requires: [common, el]
