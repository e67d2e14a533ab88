name: operations
version: 1.1.2
description: Tasks and workflows to test, update, reinstall and erase machines
requires: [common]
