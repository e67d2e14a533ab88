name: talos
version: 1.1.0
description: Installs Talos Linux 1.12 or later
requires: [common]
