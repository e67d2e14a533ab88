name: centos-stream-9
version: 1.1.0
description: Installs CentOS Stream 9
requires: [common, el]
