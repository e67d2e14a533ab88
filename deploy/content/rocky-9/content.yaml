name: rocky-9
version: 1.2.0
description: Installs Rocky Linux 9
requires: [common, el]
