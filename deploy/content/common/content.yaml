name: common
version: 1.5.0
description: The params that all systems share, and the scripts that their installers run
