name: centos-stream-10
version: 1.2.0
description: Installs CentOS Stream 10
requires: [common, el]
