name: alma-10
version: 1.2.0
description: Installs AlmaLinux 10
requires: [common, el]
