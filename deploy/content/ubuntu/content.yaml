name: ubuntu
version: 1.4.0
description: The autoinstall file that all releases of Ubuntu Server share
requires: [common]
