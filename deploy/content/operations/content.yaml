name: operations
version: 1.3.0
description: Tasks and workflows to test, update, reinstall and erase machines
requires: [common]
