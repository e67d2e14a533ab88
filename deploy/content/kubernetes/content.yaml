name: kubernetes
version: 1.1.0
description: Workflows that create, change and upgrade Kubernetes clusters with kubeadm, and install charts on them
requires: [common]
