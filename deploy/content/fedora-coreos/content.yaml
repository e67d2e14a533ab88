name: fedora-coreos
version: 1.1.0
description: Installs Fedora CoreOS
requires: [common, ignition]
