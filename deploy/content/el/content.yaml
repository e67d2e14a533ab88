name: el
version: 1.1.0
description: The kickstart that RHEL, Rocky Linux, AlmaLinux, CentOS Stream and Fedora share
requires: [common]
