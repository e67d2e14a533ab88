# The scripts are in templates/tasks. Secret outputs and long lists are named here instead, because a script that
# calls `render` is given everything that any template names.
kind: task
name: kubernetes-ask
description: Asks a machine whether it is a member of its cluster
repeatable: true
timeout_secs: 120
script: |-
  {% include "kubernetes/tasks/ask.sh" %}
---
kind: task
name: kubernetes-look
description: Finds what is wrong with a host. It changes nothing
profile: kubernetes-{{ machine.labels.kubernetes }}
runs_in: system
repeatable: true
timeout_secs: 120
script: |-
  {% include "kubernetes/tasks/look.sh" %}
---
kind: task
name: kubernetes-check
description: Names all that is wrong with the cluster as a whole, and decides whether it may be founded or restored
profile: kubernetes-{{ machine.labels.kubernetes }}
locks_profile: true
groups:
  cluster: kubernetes={{ machine.labels.kubernetes }}
repeatable: true
timeout_secs: 600
script: |-
  {% set machines = job.machines -%}
  {% set address_pools = pools -%}
  {% set reserved = reservations | default(value=[]) -%}
  {% include "kubernetes/tasks/check.sh" %}
---
kind: task
name: kubernetes-packages
description: Installs containerd and the other packages that a Node needs
profile: kubernetes-{{ machine.labels.kubernetes }}
runs_in: system
repeatable: true
unstoppable: true
script: |-
  {% include "kubernetes/tasks/packages.sh" %}
---
kind: task
name: kubernetes-programs
description: Fetches kubeadm, kubelet and kubectl, and checks them. Nothing uses them yet
profile: kubernetes-{{ machine.labels.kubernetes }}
runs_in: system
repeatable: true
script: |-
  {% include "kubernetes/tasks/programs.sh" %}
---
kind: task
name: kubernetes-runtime
description: Configures containerd on a machine that is no member yet
profile: kubernetes-{{ machine.labels.kubernetes }}
runs_in: system
repeatable: true
timeout_secs: 600
script: |-
  {% include "kubernetes/tasks/runtime.sh" %}
---
kind: task
name: kubernetes-images
description: Imports the artifact images.tar, if there is one
profile: kubernetes-{{ machine.labels.kubernetes }}
runs_in: system
repeatable: true
script: |-
  {% include "kubernetes/tasks/images.sh" %}
---
kind: task
name: kubernetes-claim
description: Records which machine founds the cluster. Of two jobs, only the first gets there
profile: kubernetes-{{ machine.labels.kubernetes }}
keeps_once: [kubernetes-founder]
repeatable: true
timeout_secs: 120
script: |-
  {% include "kubernetes/tasks/claim.sh" %}
---
kind: task
name: kubernetes-found
description: Founds the cluster on the machine that has claimed it, and records that
profile: kubernetes-{{ machine.labels.kubernetes }}
keeps: [kubernetes-admin, kubernetes-applied]
keeps_once: [kubernetes-founded]
runs_in: system
repeatable: true
script: |-
  {% include "kubernetes/tasks/found.sh" %}
---
kind: task
name: kubernetes-record
description: Records that a machine is a member
keeps: [kubernetes-member]
runs_in: system
repeatable: true
timeout_secs: 120
script: |-
  {% include "kubernetes/tasks/record.sh" %}
---
kind: task
name: kubernetes-manifests
description: Applies what the pod network needs, and the manifests of the site
profile: kubernetes-{{ machine.labels.kubernetes }}
groups:
  cluster: kubernetes={{ machine.labels.kubernetes }}
repeatable: true
script: |-
  {% include "kubernetes/tasks/manifests.sh" %}
---
kind: task
name: kubernetes-invite
description: On a control plane, makes the secrets for one join. It first removes what an earlier one has left
profile: kubernetes-{{ machine.labels.kubernetes }}
repeatable: true
timeout_secs: 900
script: |-
  {% include "kubernetes/tasks/invite.sh" %}
---
kind: task
name: kubernetes-enter-worker
description: Joins a worker to its cluster
profile: kubernetes-{{ machine.labels.kubernetes }}
runs_in: system
timeout_secs: 1800
script: |-
  {% set token = outputs.token -%}
  {% include "kubernetes/tasks/enter-worker.sh" %}
---
# A script gets the secrets that it names, so this cannot be one task with that of the workers.
kind: task
name: kubernetes-enter-control-plane
description: Joins a control plane to its cluster
profile: kubernetes-{{ machine.labels.kubernetes }}
runs_in: system
timeout_secs: 1800
script: |-
  {% set token = outputs.token -%}
  {% set certificate_key = outputs.certificate_key -%}
  {% include "kubernetes/tasks/enter-control-plane.sh" %}
---
kind: task
name: kubernetes-revoke
description: On a control plane, deletes the secrets of a join
repeatable: true
timeout_secs: 600
script: |-
  {% include "kubernetes/tasks/revoke.sh" %}
---
kind: task
name: kubernetes-verify
description: On a control plane, shows that a pod on each member in the job resolves a name and reaches a service
profile: kubernetes-{{ machine.labels.kubernetes }}
repeatable: true
script: |-
  {% set machines = job.machines -%}
  {% include "kubernetes/tasks/verify.sh" %}
---
kind: task
name: kubernetes-verify-others
description: Follows kubernetes-verify, and does the same once for each other cluster of the job
profile: kubernetes-{{ machine.labels.kubernetes }}
repeatable: true
script: |-
  {% set followers = job.machines -%}
  {% set machines = job.machines -%}
  {% include "kubernetes/tasks/verify.sh" %}
---
kind: task
name: kubernetes-drain
description: On a control plane, moves the pods of a machine to others
profile: kubernetes-{{ machine.labels.kubernetes }}
locks_profile: true
repeatable: true
timeout_secs: 90000 # More than the longest drain.
script: |-
  {% include "kubernetes/tasks/drain.sh" %}
---
kind: task
name: kubernetes-uncordon
description: On a control plane, lets a drained machine take pods again
repeatable: true
timeout_secs: 600
script: |-
  {% include "kubernetes/tasks/uncordon.sh" %}
---
kind: task
name: kubernetes-confirm-dead
description: On a control plane, fails if a machine still works as a member
profile: kubernetes-{{ machine.labels.kubernetes }}
locks_profile: true
repeatable: true
timeout_secs: 600
script: |-
  {% include "kubernetes/tasks/confirm-dead.sh" %}
---
kind: task
name: kubernetes-forget
description: On a control plane, removes another machine from etcd and from the API, and records that it has left
keeps: [kubernetes-member]
repeatable: true
timeout_secs: 900
script: |-
  {% include "kubernetes/tasks/forget.sh" %}
---
kind: task
name: kubernetes-reset
description: Stops Kubernetes on a machine that has left, and deletes its keys and its copy of etcd
runs_in: system
repeatable: true
timeout_secs: 900
script: |-
  {% include "kubernetes/tasks/reset.sh" %}
---
kind: task
name: kubernetes-check-upgrade
description: On a control plane, names all that speaks against an upgrade to kubernetes-version
profile: kubernetes-{{ machine.labels.kubernetes }}
locks_profile: true
repeatable: true
timeout_secs: 900
script: |-
  {% set machines = job.machines -%}
  {% include "kubernetes/tasks/check-upgrade.sh" %}
---
kind: task
name: kubernetes-snapshot
description: On a control plane, takes a snapshot of etcd, which stays there and comes back with the job
repeatable: true
script: |-
  {% include "kubernetes/tasks/snapshot.sh" %}
---
kind: task
name: kubernetes-upgrade-servers
description: Upgrades the API server, etcd and the other servers of a control plane
profile: kubernetes-{{ machine.labels.kubernetes }}
runs_in: system
repeatable: true
unstoppable: true # If kubeadm is stopped, it cannot put the old servers back.
script: |-
  {% include "kubernetes/tasks/upgrade-servers.sh" %}
---
kind: task
name: kubernetes-record-version
description: On a control plane, writes the version of the cluster into its profile, for later joins
profile: kubernetes-{{ machine.labels.kubernetes }}
keeps: [kubernetes-version]
repeatable: true
timeout_secs: 600
script: |-
  {% include "kubernetes/tasks/record-version.sh" %}
---
kind: task
name: kubernetes-upgrade-kubelet
description: Starts the kubelet of kubernetes-version on a drained machine
profile: kubernetes-{{ machine.labels.kubernetes }}
runs_in: system
repeatable: true
timeout_secs: 1800
script: |-
  {% include "kubernetes/tasks/upgrade-kubelet.sh" %}
---
kind: task
name: kubernetes-renew-certificates
description: Renews the certificates of a control plane, and restarts the servers that have read the old ones
profile: kubernetes-{{ machine.labels.kubernetes }}
locks_profile: true
runs_in: system
repeatable: true
timeout_secs: 1800
script: |-
  {% include "kubernetes/tasks/renew-certificates.sh" %}
---
kind: task
name: kubernetes-keep-kubeconfig
description: Writes the renewed kubeconfig of a control plane into the profile of its cluster
profile: kubernetes-{{ machine.labels.kubernetes }}
keeps: [kubernetes-admin]
runs_in: system
repeatable: true
timeout_secs: 600
script: |-
  {% include "kubernetes/tasks/keep-kubeconfig.sh" %}
---
kind: task
name: kubernetes-label-nodes
description: On a control plane, gives the Nodes of the job the labels of their machines
repeatable: true
script: |-
  {% set machines = job.machines -%}
  {% include "kubernetes/tasks/label-nodes.sh" %}
---
kind: task
name: kubernetes-make-passwords
description: On a control plane, makes the passwords that the values of the charts name, unless they exist
profile: kubernetes-{{ machine.labels.kubernetes }}
locks_profile: true
groups:
  cluster: kubernetes={{ machine.labels.kubernetes }}
keeps: [kubernetes-passwords]
repeatable: true
timeout_secs: 600
script: |-
  {% set releases = params["kubernetes-charts"] -%}
  {% include "kubernetes/tasks/make-passwords.sh" %}
---
kind: task
name: kubernetes-install-charts
description: On a control plane, installs or upgrades the releases of kubernetes-charts in order
profile: kubernetes-{{ machine.labels.kubernetes }}
groups:
  cluster: kubernetes={{ machine.labels.kubernetes }}
repeatable: true
timeout_secs: 86400 # Each release has its own limit.
script: |-
  {% set releases = params["kubernetes-charts"] -%}
  {% include "kubernetes/tasks/install-charts.sh" %}
---
kind: task
name: kubernetes-make-network-passwords
description: On a control plane, makes the passwords for the charts of the pod network
profile: kubernetes-{{ machine.labels.kubernetes }}
groups:
  cluster: kubernetes={{ machine.labels.kubernetes }}
keeps: [kubernetes-passwords]
repeatable: true
timeout_secs: 600
script: |-
  {% set releases = [release for release in params["kubernetes-charts"] if release.pod_network | default(value=false)] -%}
  {% include "kubernetes/tasks/make-passwords.sh" %}
---
kind: task
name: kubernetes-install-network
description: On a control plane, installs the charts of the pod network, and waits until there is one
profile: kubernetes-{{ machine.labels.kubernetes }}
groups:
  cluster: kubernetes={{ machine.labels.kubernetes }}
repeatable: true
timeout_secs: 86400 # Each release has its own limit.
script: |-
  {% set releases = [release for release in params["kubernetes-charts"] if release.pod_network | default(value=false)] -%}
  {% include "kubernetes/tasks/install-network.sh" %}
---
kind: task
name: kubernetes-check-join
description: On a control plane, checks the version for new members, and tells them its address
profile: kubernetes-{{ machine.labels.kubernetes }}
repeatable: true
timeout_secs: 600
script: |-
  {% include "kubernetes/tasks/check-join.sh" %}
---
kind: task
name: kubernetes-validate
description: Fetches kubeadm, and lets it check its configuration
profile: kubernetes-{{ machine.labels.kubernetes }}
runs_in: system
repeatable: true
script: |-
  {% include "kubernetes/tasks/validate.sh" %}
---
kind: task
name: kubernetes-align
description: Gives a member the current images, and the current settings of containerd, keepalived and the pod network
profile: kubernetes-{{ machine.labels.kubernetes }}
groups:
  control_planes: kubernetes={{ machine.labels.kubernetes }},kubernetes-role=control-plane
runs_in: system
repeatable: true
script: |-
  {% include "kubernetes/tasks/align.sh" %}
---
kind: task
name: kubernetes-compare
description: On a control plane, fails if the profile has settings that the running cluster lacks
profile: kubernetes-{{ machine.labels.kubernetes }}
keeps_once: [kubernetes-applied]
repeatable: true
timeout_secs: 600
script: |-
  {% set machines = job.machines -%}
  {% include "kubernetes/tasks/compare.sh" %}
---
kind: task
name: kubernetes-check-etcd
description: On a control plane, fails if kubernetes-version would upgrade etcd unsafely
profile: kubernetes-{{ machine.labels.kubernetes }}
runs_in: system
repeatable: true
script: |-
  {% include "kubernetes/tasks/check-etcd.sh" %}
---
kind: task
name: kubernetes-check-patch
description: On a control plane, fails if etcd cannot spare a machine
repeatable: true
timeout_secs: 600
script: |-
  {% include "kubernetes/tasks/check-patch.sh" %}
---
kind: task
name: kubernetes-await-node
description: Restarts the kubelet, and waits until the Node is Ready, and on a control plane until etcd is healthy
runs_in: system
repeatable: true
timeout_secs: 1800
script: |-
  {% include "kubernetes/tasks/await-node.sh" %}
---
kind: task
name: kubernetes-report
description: On a control plane, shows Nodes, servers, etcd and certificates, and fails if something needs attention
profile: kubernetes-{{ machine.labels.kubernetes }}
groups:
  cluster: kubernetes={{ machine.labels.kubernetes }}
repeatable: true
timeout_secs: 900
script: |-
  {% include "kubernetes/tasks/report.sh" %}
---
kind: task
name: kubernetes-report-others
description: Follows kubernetes-report, and does the same once for each other cluster of the job
profile: kubernetes-{{ machine.labels.kubernetes }}
groups:
  cluster: kubernetes={{ machine.labels.kubernetes }}
repeatable: true
timeout_secs: 900
script: |-
  {% set followers = job.machines -%}
  {% include "kubernetes/tasks/report.sh" %}
---
kind: task
name: kubernetes-save-backup
description: On a control plane, encrypts a snapshot of etcd and the PKI, and uploads them to kubernetes-backup-url
profile: kubernetes-{{ machine.labels.kubernetes }}
repeatable: true
script: |-
  {% set passphrase = params["kubernetes-backup-passphrase"] | default(value="") -%}
  {% set curl_options = params["kubernetes-backup-curl"] | default(value="") -%}
  {% include "kubernetes/tasks/save-backup.sh" %}
---
kind: task
name: kubernetes-save-backup-others
description: Follows kubernetes-save-backup, and does the same once for each other cluster of the job
profile: kubernetes-{{ machine.labels.kubernetes }}
repeatable: true
script: |-
  {% set followers = job.machines -%}
  {% set passphrase = params["kubernetes-backup-passphrase"] | default(value="") -%}
  {% set curl_options = params["kubernetes-backup-curl"] | default(value="") -%}
  {% include "kubernetes/tasks/save-backup.sh" %}
---
kind: task
name: kubernetes-load-backup
description: Makes a machine the only control plane of its lost cluster, from a backup
profile: kubernetes-{{ machine.labels.kubernetes }}
keeps: [kubernetes-admin]
keeps_once: [kubernetes-founded]
runs_in: system
repeatable: true
script: |-
  {% set passphrase = params["kubernetes-backup-passphrase"] | default(value="") -%}
  {% set curl_options = params["kubernetes-backup-curl"] | default(value="") -%}
  {% include "kubernetes/tasks/load-backup.sh" %}
---
kind: task
name: kubernetes-forget-lost
description: On a restored control plane, deletes the Nodes of the control planes that etcd no longer has
runs_in: system
repeatable: true
timeout_secs: 900
script: |-
  {% include "kubernetes/tasks/forget-lost.sh" %}
---
kind: task
name: kubernetes-reconnect
description: Restarts the kubelet of a worker after a restore
runs_in: system
repeatable: true
timeout_secs: 900
script: |-
  {% include "kubernetes/tasks/reconnect.sh" %}
---
kind: task
name: kubernetes-check-member
description: Fails if a machine is in another cluster, or has joined with another role
repeatable: true
timeout_secs: 120
script: |-
  {% include "kubernetes/tasks/check-member.sh" %}
---
kind: task
name: kubernetes-check-leave
description: On a control plane, fails if no control plane would be left
repeatable: true
timeout_secs: 600
script: |-
  {% set machines = job.machines -%}
  {% include "kubernetes/tasks/check-leave.sh" %}
