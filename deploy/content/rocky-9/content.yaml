name: rocky-9
version: 1.1.0
description: Installs Rocky Linux 9
requires: [common, el]
