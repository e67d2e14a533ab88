name: rhel-9
version: 1.1.0
description: Installs Red Hat Enterprise Linux 9
requires: [common, el]
