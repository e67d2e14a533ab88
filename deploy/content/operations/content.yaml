name: operations
version: 1.2.0
description: Tasks and workflows to test, update, reinstall and erase machines
requires: [common]
