name: flatcar
version: 1.1.0
description: Installs Flatcar Container Linux
requires: [common, ignition]
