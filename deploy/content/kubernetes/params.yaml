kind: param
name: kubernetes-version
description: The version of Kubernetes, from 1.31 on. An upgrade writes it into the profile of its cluster.
schema:
  description: three numbers, from 1.31.0 on
  type: string
  pattern: '^1\.(3[1-9]|[4-9][0-9])\.[0-9]+$'
  examples: ["1.33.4"]
---
kind: param
name: kubernetes-address
description: The address of the API, which the control planes share. It is in their network, and in no pool.
schema:
  description: an IPv4 address
  type: string
  pattern: '^((25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])\.){3}(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9][0-9]?)$'
  examples: [192.0.2.9]
---
kind: param
name: kubernetes-balancer
description: In place of kubernetes-address, your own balancer. It passes TCP on to port 6443 of the control planes.
schema:
  description: a host and its port
  type: string
  pattern: '^[A-Za-z0-9.-]+:[0-9]{1,5}$'
  examples: ["api.example.org:6443"]
---
kind: param
name: kubernetes-router-id
description: The VRRP id of the shared address, unique in its network. Without it, the last number of the address.
schema: {type: integer, minimum: 1, maximum: 255, examples: [51]}
---
kind: param
name: kubernetes-node-address
description: For one machine, the address of its Node. Without it, the one from which it reaches the API.
schema: {description: an IPv4 address, type: string, pattern: '^([0-9]{1,3}\.){3}[0-9]{1,3}$', examples: [192.0.2.10]}
---
kind: param
name: kubernetes-pods
description: The addresses of pods. Each Node takes 256 of them.
default: 10.244.0.0/16
schema:
  description: an IPv4 network
  type: string
  pattern: '^([0-9]{1,3}\.){3}[0-9]{1,3}/([12]?[0-9]|3[0-2])$'
  examples: [172.20.0.0/14]
---
kind: param
name: kubernetes-services
description: The addresses of services.
default: 10.96.0.0/12
schema:
  description: an IPv4 network
  type: string
  pattern: '^([0-9]{1,3}\.){3}[0-9]{1,3}/([12]?[0-9]|3[0-2])$'
  examples: [172.24.0.0/16]
---
kind: param
name: kubernetes-pod-network
description: With bridge, machines in one network route to each other's pods. With none, a chart or a manifest brings a pod network.
default: bridge
schema: {enum: [bridge, none], examples: [none]}
---
kind: param
name: kubernetes-bootenv
description: The bootenv to install on machines that are no members. Empty for machines that run already. Set it in the order.
default: ""
schema: {type: string, examples: [debian-13]}
---
kind: param
name: kubernetes-artifacts
description: The folder of artifacts with VERSION/kubeadm, VERSION/kubelet, VERSION/kubectl, and perhaps VERSION/images.tar and helm.
default: kubernetes
schema: {type: string, minLength: 1, examples: [kubernetes-arm64]}
---
kind: param
name: kubernetes-mirror
description: Where programs come from that are no artifacts. It has vVERSION/bin/linux/ARCH/PROGRAM, and PROGRAM.sha256 beside it.
schema:
  description: an HTTP or HTTPS URL without a password and a query
  type: string
  pattern: '^https?://[A-Za-z0-9_.:\[\]-]+(/[A-Za-z0-9_.~:/%+=-]*)?$'
  examples: ["https://files.example.org/kubernetes/release"]
---
kind: param
name: kubernetes-registry
description: The registry with the images of Kubernetes. Without it, the one that kubeadm knows.
schema:
  description: a host, perhaps with a port and a path
  type: string
  pattern: '^[A-Za-z0-9][A-Za-z0-9_.:/-]*[A-Za-z0-9]$'
  examples: [images.example.org/kubernetes]
---
kind: param
name: kubernetes-test-image
description: An image with busybox, for the pods that test the cluster at the end of each workflow.
default: busybox:1.35
schema:
  description: the name of an image
  type: string
  pattern: '^[A-Za-z0-9][A-Za-z0-9_.:/@-]*$'
  examples: ["images.example.org/busybox:1.37"]
---
kind: param
name: kubernetes-kubeadm
description: For each kind of kubeadm's configuration (v1beta4), fields to merge into it. Lists are replaced.
default: {}
schema:
  type: object
  propertyNames:
    enum:
      - ClusterConfiguration
      - InitConfiguration
      - JoinConfiguration
      - UpgradeConfiguration
      - KubeletConfiguration
      - KubeProxyConfiguration
  additionalProperties: {type: object}
  examples:
    - ClusterConfiguration: {apiServer: {certSANs: [api.example.org]}}
      KubeletConfiguration: {maxPods: 200}
---
kind: param
name: kubernetes-containerd
description: For each table of containerd's configuration (version 2), keys to set in it. The table "" is the top of the file.
default: {}
schema:
  type: object
  additionalProperties:
    type: object
    additionalProperties: {type: [string, number, boolean, array]}
  examples:
    - "": {root: /srv/containerd}
      plugins."io.containerd.grpc.v1.cri".registry: {config_path: /etc/containerd/certs.d}
---
kind: param
name: kubernetes-manifests
description: Manifests that kubernetes-create applies, in order. Each is an artifact or a template.
default: []
schema:
  type: array
  items:
    type: object
    minProperties: 1
    maxProperties: 1
    additionalProperties: false
    properties: {artifact: {type: string}, template: {type: string}}
  examples: [[{artifact: manifests/network.yaml}, {template: site-manifest}]]
---
kind: param
name: kubernetes-founder
description: Written by Muster into the profile of a cluster. The UUID of the only machine that may found it.
schema: {type: string, examples: [0b9f3c1e-7a52-4d0c-9a51-3f6f1d2c8e47]}
---
kind: param
name: kubernetes-founded
description: Written by Muster into the profile of a cluster. It says that the cluster exists, and what cannot change any more.
schema: {type: string, examples: ["192.0.2.9:6443 10.244.0.0/16 10.96.0.0/12 bridge"]}
---
kind: param
name: kubernetes-member
description: Written by Muster into a machine. The cluster that it has joined; empty after it has left.
schema: {type: string, examples: [prod]}
purpose:
  text: a member of Kubernetes cluster
  labels: [kubernetes, kubernetes-role]
  # The first spares members, and the second takes the machine out of its cluster first.
  workflows: [kubernetes-install, kubernetes-replace]
---
kind: param
name: kubernetes-admin
description: Written by Muster into the profile of a cluster. The kubeconfig of an administrator.
secure: true
schema: {type: string}
---
kind: param
name: kubernetes-drain-secs
description: For how long a drain waits for pods to go. Then it fails, and the Node takes pods again.
default: 600
schema: {type: integer, minimum: 1, maximum: 86400, examples: [3600]}
---
kind: param
name: kubernetes-charts
description: >-
  The Helm releases of a cluster, in the order of their install. `chart` is an artifact, and `values` are templates, of
  which later ones win. Each is waited for, for `timeout_secs` (600), unless `wait` is false. kubernetes-create installs
  those that have `pod_network: true`.
default: []
schema:
  type: array
  items:
    type: object
    required: [name, chart]
    additionalProperties: false
    properties:
      name: {description: the name of a release, type: string, pattern: '^[a-z0-9][a-z0-9.-]{0,52}$'}
      chart: {type: string, minLength: 1}
      namespace: {description: the name of a namespace, type: string, pattern: '^[a-z0-9][a-z0-9-]{0,62}$'}
      values: {type: array, items: {type: string}}
      wait: {type: boolean}
      pod_network: {type: boolean}
      timeout_secs: {type: integer, minimum: 1}
  examples: [[{name: shop, chart: charts/shop.tgz, namespace: shop, values: [shop-values], timeout_secs: 900}]]
---
kind: param
name: kubernetes-passwords
description: Written by Muster into the profile of a cluster. A line NAME=PASSWORD for each @password:NAME@ in the values of its charts.
secure: true
schema: {type: string}
---
kind: param
name: kubernetes-applied
description: Written by Muster into the profile of a cluster. The configuration of kubeadm with which later runs compare the params.
schema: {type: string, examples: ["kind: ClusterConfiguration"]}
---
kind: param
name: kubernetes-containerd-version
description: Takes containerd from containerd/VERSION/containerd.tar.gz in kubernetes-artifacts. If empty, it comes from the OS.
default: ""
schema: {description: three numbers, type: string, pattern: '^([0-9]+\.[0-9]+\.[0-9]+)?$', examples: ["2.1.9"]}
---
kind: param
name: kubernetes-runc-version
description: Takes runc from runc/VERSION/runc in kubernetes-artifacts. If empty, it comes from the OS.
default: ""
schema: {description: three numbers, type: string, pattern: '^([0-9]+\.[0-9]+\.[0-9]+)?$', examples: ["1.3.3"]}
---
kind: param
name: kubernetes-allow-unsafe-etcd
description: Lets kubernetes-upgrade go to etcd 3.6 from a version before 3.5.26, which can bring removed members back.
default: false
schema: {type: boolean, examples: [true]}
---
kind: param
name: kubernetes-patch-task
description: >-
  The task that kubernetes-patch runs on each drained machine, or none if empty. Set it with --param, or in global. The
  default is in the content pack operations.
default: update-packages
schema: {type: string, examples: [ansible-pull]}
---
kind: param
name: kubernetes-reboot
description: Makes kubernetes-patch reboot each machine, also if no update needs that. Set it with --param.
default: false
schema: {type: boolean, examples: [true]}
---
kind: param
name: kubernetes-expiry-days
description: kubernetes-status fails if a certificate expires within this many days.
default: 30
schema: {type: integer, minimum: 0, maximum: 3650, examples: [60]}
---
kind: param
name: kubernetes-backup-url
description: The folder for the backups of a cluster. The control planes write and read it with curl.
schema:
  description: an https, http, sftp or file URL without a password and a query
  type: string
  pattern: '^((https?|sftp)://[A-Za-z0-9_.:\[\]-]+|file:///[A-Za-z0-9_.-]+)(/[A-Za-z0-9_.~:/%+=-]*)?$'
  examples: ["https://backups.example.org/kubernetes", "file:///mnt/backups"]
---
kind: param
name: kubernetes-backup-passphrase
description: Encrypts the backups of a cluster. Keep a copy outside of Muster.
secure: true
schema: {description: one line of at least 12 characters, type: string, pattern: '^[^\r\n]{12,}\n?$'}
---
kind: param
name: kubernetes-backup-curl
description: Lines of a configuration file of curl for kubernetes-backup-url, such as `user = "NAME:PASSWORD"`.
secure: true
schema: {type: string}
---
kind: param
name: kubernetes-backup-file
description: The file in kubernetes-backup-url that kubernetes-restore takes. Without it, the latest backup.
schema: {description: the name of a file, type: string, pattern: '^[A-Za-z0-9_.-]+$', examples: [prod-20260301T020000Z.tar.gpg]}
---
kind: param
name: kubernetes-may-found
description: Set by kubernetes-create for its own steps. The cluster need not exist yet.
schema: {type: boolean, examples: [false]}
---
kind: param
name: kubernetes-may-restore
description: Set by kubernetes-restore for its own steps. The cluster may have lost all control planes.
schema: {type: boolean, examples: [false]}
---
kind: param
name: kubernetes-is-replacing
description: Set by kubernetes-replace for its own steps. The machine takes the place of a former node.
schema: {type: boolean, examples: [false]}
---
kind: param
name: kubernetes-is-drained
description: Set by kubernetes-patch for its own steps. The node has been drained.
schema: {type: boolean, examples: [false]}
