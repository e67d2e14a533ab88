name: el
version: 1.2.0
description: The kickstart that RHEL, Rocky Linux, AlmaLinux, CentOS Stream and Fedora share
requires: [common]
