name: diskless
version: 1.1.0
description: Runs a root archive or a container image from memory, as the OS of a machine
requires: [common, image]
