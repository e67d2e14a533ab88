name: discovery
version: 1.1.0
description: A small system in memory, in which a machine says what it is made of and waits
requires: [common]
