name: fedora-coreos
version: 1.2.0
description: Installs Fedora CoreOS
requires: [common, ignition]
