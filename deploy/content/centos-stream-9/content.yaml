name: centos-stream-9
version: 1.0.0
description: Installs CentOS Stream 9
requires: [common, el]
