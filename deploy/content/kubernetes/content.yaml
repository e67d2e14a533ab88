name: kubernetes
version: 1.1.2
description: Workflows that create, upgrade, patch, back up and restore Kubernetes clusters with kubeadm, and install charts on them
requires: [common]
