name: debian
version: 1.2.1
description: The preseed file and the scripts that all releases of Debian share
requires: [common]
