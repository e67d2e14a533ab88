name: alma-9
version: 1.1.0
description: Installs AlmaLinux 9
requires: [common, el]
