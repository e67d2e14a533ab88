name: common
version: 1.5.1
description: The params that all systems share, and the scripts that their installers run
