name: proxmox-ve
version: 1.2.1
description: Installs Proxmox VE 8.4 or 9
requires: [common]
