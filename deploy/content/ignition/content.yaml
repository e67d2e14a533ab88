name: ignition
version: 1.2.0
description: The Ignition configs and the install script that Flatcar and Fedora CoreOS share
requires: [common]
