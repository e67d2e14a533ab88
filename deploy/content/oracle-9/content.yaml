name: oracle-9
version: 1.1.0
description: Installs Oracle Linux 9
requires: [common, el]
