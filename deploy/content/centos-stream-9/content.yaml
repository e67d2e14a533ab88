name: centos-stream-9
version: 1.2.0
description: Installs CentOS Stream 9
requires: [common, el]
