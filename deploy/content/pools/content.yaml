name: pools
version: 1.0.0
description: The workflow that erases a machine of a pool when its holder releases it
requires: [operations]
