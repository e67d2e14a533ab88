name: oracle-10
version: 1.1.0
description: Installs Oracle Linux 10
requires: [common, el]
