name: alma-10
version: 1.1.0
description: Installs AlmaLinux 10
requires: [common, el]
