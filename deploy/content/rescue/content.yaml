name: rescue
version: 1.3.2
description: A Debian in memory, with SSH and tools to repair disks
requires: [common]
