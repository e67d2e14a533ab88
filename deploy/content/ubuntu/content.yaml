name: ubuntu
version: 1.4.1
description: The autoinstall file that all releases of Ubuntu Server share
requires: [common]
