name: rescue
version: 1.2.0
description: A Debian in memory, with SSH and tools to repair disks
requires: [common]
