name: ubuntu
version: 1.3.0
description: The autoinstall file that all releases of Ubuntu Server share
requires: [common]
