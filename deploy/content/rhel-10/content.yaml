name: rhel-10
version: 1.2.0
description: Installs Red Hat Enterprise Linux 10
requires: [common, el]
