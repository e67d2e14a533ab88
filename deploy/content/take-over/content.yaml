name: take-over
version: 1.0.1
description: The workflow that takes factory-new machines from their BMCs to the discovery system
