name: fedora
version: 1.0.0
description: Installs Fedora
requires: [common, el]
