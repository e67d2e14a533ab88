name: el
version: 1.4.1
description: The kickstart that RHEL, Rocky Linux, AlmaLinux, Oracle Linux, CentOS Stream and Fedora share
requires: [common]
