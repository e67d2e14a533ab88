name: memtest
version: 1.0.0
description: The memory test memtest86+
requires: [common]
