name: alma-9
version: 1.2.0
description: Installs AlmaLinux 9
requires: [common, el]
