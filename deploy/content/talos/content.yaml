name: talos
version: 1.2.0
description: Installs Talos Linux 1.12 or later
requires: [common]
