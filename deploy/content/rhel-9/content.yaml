name: rhel-9
version: 1.2.0
description: Installs Red Hat Enterprise Linux 9
requires: [common, el]
