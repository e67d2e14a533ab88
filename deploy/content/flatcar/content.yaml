name: flatcar
version: 1.2.0
description: Installs Flatcar Container Linux
requires: [common, ignition]
