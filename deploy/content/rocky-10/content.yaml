name: rocky-10
version: 1.2.0
description: Installs Rocky Linux 10
requires: [common, el]
