# One list, so that all steps can share the choice of a control plane. People run the workflows that README.md names.
- kind: workflow
  name: kubernetes-install
  description: Installs kubernetes-bootenv on machines that are no members, by Muster's record and by their own word
  steps:
    - task: kubernetes-ask
      when: machine.has_agent
    - install: $kubernetes-bootenv
      at_once: all
      when: >-
        (params["kubernetes-member"] is not defined or params["kubernetes-member"] == "")
        and (not machine.has_agent or outputs.member == "no")

- kind: workflow
  name: kubernetes-prepare
  description: Gives a machine the packages, programs and images of a Node
  steps:
    - task: kubernetes-packages
    - task: kubernetes-programs
    - task: kubernetes-runtime
    - task: kubernetes-images

- kind: workflow
  name: kubernetes-enter
  description: Joins one prepared machine with secrets that are made for it
  steps:
    # A retry begins here, and must not take a member for a stranger.
    - task: kubernetes-ask
    - task: kubernetes-invite
      when: outputs.member == "no"
      delegate_to: &control-plane
        on: kubernetes={{ machine.labels.kubernetes }},kubernetes-role=control-plane
        when: params["kubernetes-member"] == machine.labels.kubernetes and not (outputs.member == "no")
    - task: kubernetes-enter-control-plane
      when: outputs.member == "no" and outputs.role == "control-plane"
    - task: kubernetes-enter-worker
      when: outputs.member == "no" and outputs.role == "worker"
    - task: kubernetes-record
  always:
    - task: kubernetes-revoke
      when: outputs.token_id is defined
      delegate_to: *control-plane

- kind: workflow
  name: kubernetes-enter-all
  description: Joins the prepared machines
  steps:
    # etcd takes one new member at a time. With `on`, each order would warn of the role that it does not have.
    - workflow: kubernetes-enter
      when: outputs.member == "no" and outputs.role == "control-plane"
      at_once: 1
    - workflow: kubernetes-enter
      when: outputs.member == "no" and outputs.role == "worker"
      at_once: 20

- kind: workflow
  name: kubernetes-grow
  description: Joins the prepared machines, and tests the cluster
  steps:
    - workflow: kubernetes-enter-all
    - &verify {task: kubernetes-verify, one: true, delegate_to: *control-plane}

- kind: workflow
  name: kubernetes-preflight
  description: Checks the hosts and the settings before machines join
  steps:
    - task: kubernetes-look
    - {task: kubernetes-check, one: true}
    - task: kubernetes-check-join
      when: outputs.founder == "" and outputs.member == "no"
      one: true
      delegate_to: *control-plane
    - {task: kubernetes-validate, one: true}
    # Now each host can compare its network with that of a control plane. Roles may also have been corrected.
    - task: kubernetes-look

- kind: workflow
  name: kubernetes-check-install
  description: Asks the machines and their cluster what speaks against a join, before kubernetes-bootenv erases a disk
  steps:
    # With `job.failed`, a condition is decided later, so that Muster does not warn of a step that no machine needs.
    - task: kubernetes-check-member
      when: params["kubernetes-bootenv"] and machine.has_agent and not job.failed
    - task: kubernetes-check-join
      when: >-
        params["kubernetes-bootenv"] and params["kubernetes-founded"]
        and (not machine.has_agent or outputs.member == "no")
      one: true
      delegate_to: *control-plane

- kind: workflow
  name: kubernetes-create
  description: Founds a Kubernetes cluster if there is none, joins all machines that are no members, and updates the settings of members
  steps:
    - workflow: kubernetes-check-install
    - workflow: kubernetes-install
    - {workflow: kubernetes-preflight, params: {kubernetes-may-found: true}}
    - {task: kubernetes-align, when: outputs.member == "yes", at_once: 1}
    - {workflow: kubernetes-prepare, when: outputs.member == "no", at_once: all}
    - {task: kubernetes-claim, when: outputs.founder == machine.name}
    - {task: kubernetes-found, when: outputs.founder == machine.name}
    - {task: kubernetes-record, when: outputs.member == "yes"}
    - {task: kubernetes-manifests, one: true, delegate_to: *control-plane}
    - workflow: kubernetes-enter-all
    - {task: kubernetes-make-network-passwords, one: true, delegate_to: *control-plane}
    - {task: kubernetes-install-network, one: true, delegate_to: *control-plane}
    - *verify
    - {task: kubernetes-compare, one: true, delegate_to: *control-plane}

- kind: workflow
  name: kubernetes-join
  description: Joins machines to the Kubernetes cluster that their label names
  steps:
    - workflow: kubernetes-check-install
    - workflow: kubernetes-install
    - workflow: kubernetes-preflight
    - {task: kubernetes-record, when: outputs.member == "yes"}
    - {workflow: kubernetes-prepare, when: outputs.member == "no", at_once: all}
    - workflow: kubernetes-grow

- kind: workflow
  name: kubernetes-leave-one
  description: Drains one machine, and takes it out of its cluster
  steps:
    - {task: kubernetes-drain, delegate_to: *control-plane}
    - {task: kubernetes-forget, delegate_to: *control-plane}
    - task: kubernetes-reset
  always:
    - {task: kubernetes-uncordon, when: job.failed, delegate_to: *control-plane}

- kind: workflow
  name: kubernetes-leave
  description: Drains machines one at a time, and takes them out of their Kubernetes cluster
  steps:
    - task: kubernetes-check-leave
      when: machine.labels["kubernetes-role"] == "control-plane" and not job.failed
      delegate_to: *control-plane
    - {workflow: kubernetes-leave-one, at_once: 1}
    - *verify
    # See templates/each-cluster.sh.
    - &verify-others
      task: kubernetes-verify-others
      on: &labelled kubernetes,kubernetes!=
      when: >-
        outputs.verify_machine == machine.name
        or (outputs.verify_cluster is defined and outputs.verify_cluster != machine.labels.kubernetes)
      at_once: 1
      delegate_to: *control-plane

- kind: workflow
  name: kubernetes-remove-dead
  description: Takes one dead machine out of its cluster
  steps:
    - {task: kubernetes-confirm-dead, delegate_to: *control-plane}
    - {task: kubernetes-forget, delegate_to: *control-plane}

- kind: workflow
  name: kubernetes-replace
  description: Takes a dead machine out of its Kubernetes cluster, installs kubernetes-bootenv, and joins it again
  steps:
    - {task: kubernetes-check-join, one: true, delegate_to: *control-plane}
    - {workflow: kubernetes-remove-dead, at_once: 1}
    - {install: $kubernetes-bootenv, when: 'params["kubernetes-member"] == ""'}
    # Without an install, it may come back with its old disk.
    - task: kubernetes-reset
    - {workflow: kubernetes-preflight, params: {kubernetes-is-replacing: true}}
    - {workflow: kubernetes-prepare, at_once: all}
    - workflow: kubernetes-grow

- kind: workflow
  name: kubernetes-upgrade-one
  description: Drains one machine, and upgrades its kubelet
  steps:
    - {task: kubernetes-drain, delegate_to: *control-plane}
    - task: kubernetes-upgrade-kubelet
  always:
    - {task: kubernetes-uncordon, delegate_to: *control-plane}

- kind: workflow
  name: kubernetes-upgrade
  description: Upgrades a Kubernetes cluster to kubernetes-version, first all API servers and then one kubelet at a time
  steps:
    - task: kubernetes-ask
    - {task: kubernetes-check-upgrade, one: true, delegate_to: *control-plane}
    - {task: kubernetes-validate, one: true}
    - task: kubernetes-check-etcd
      on: kubernetes-role=control-plane
      when: outputs.api_version != outputs.version
      one: true
    - {task: kubernetes-programs, when: outputs.kubelet_version != outputs.version}
    - {task: kubernetes-images, when: outputs.kubelet_version != outputs.version}
    - task: kubernetes-snapshot
      on: kubernetes-role=control-plane
      when: outputs.api_version != outputs.version
      one: true
    - task: kubernetes-upgrade-servers
      on: kubernetes-role=control-plane
      when: outputs.api_version != outputs.version
      at_once: 1
    - {task: kubernetes-keep-kubeconfig, on: kubernetes-role=control-plane, one: true}
    - {task: kubernetes-record-version, one: true, delegate_to: *control-plane}
    - {workflow: kubernetes-upgrade-one, when: outputs.kubelet_version != outputs.version, at_once: 1}
    - *verify

- kind: workflow
  name: kubernetes-renew
  description: Renews the certificates of the control planes of a Kubernetes cluster, one at a time
  steps:
    - {task: kubernetes-renew-certificates, on: kubernetes-role=control-plane, at_once: 1}
    - {task: kubernetes-keep-kubeconfig, on: kubernetes-role=control-plane}
    - *verify
    - *verify-others

- kind: workflow
  name: kubernetes-charts
  description: Gives Nodes the labels of their machines, and installs or upgrades the Helm charts of kubernetes-charts
  steps:
    - {task: kubernetes-label-nodes, one: true, delegate_to: *control-plane}
    - {task: kubernetes-make-passwords, one: true, delegate_to: *control-plane}
    - {task: kubernetes-install-charts, one: true, delegate_to: *control-plane}
    - *verify

- kind: workflow
  name: kubernetes-patch-one
  description: Drains one machine, updates its OS and its container runtime, and waits until it is back
  steps:
    - {task: kubernetes-check-patch, delegate_to: *control-plane}
    - {task: kubernetes-drain, delegate_to: *control-plane}
    - task: $kubernetes-patch-task
    - {task: kubernetes-align, params: {kubernetes-is-drained: true}}
    - {reboot: true, when: 'params["kubernetes-reboot"]'}
    - task: kubernetes-await-node
  always:
    - {task: kubernetes-uncordon, delegate_to: *control-plane}

- kind: workflow
  name: kubernetes-patch
  description: Updates the OS of the members of a Kubernetes cluster, one at a time, with a drain and a reboot if needed
  steps:
    - {workflow: kubernetes-patch-one, at_once: 1}
    - *verify
    - *verify-others

- kind: workflow
  name: kubernetes-status
  description: Shows the members, versions, etcd and certificates of a Kubernetes cluster, and fails if something needs attention
  steps:
    - {task: kubernetes-report, one: true, delegate_to: *control-plane}
    - task: kubernetes-report-others
      on: *labelled
      when: >-
        outputs.report_machine == machine.name
        or (outputs.report_cluster is defined and outputs.report_cluster != machine.labels.kubernetes)
      at_once: 1
      delegate_to: *control-plane

- kind: workflow
  name: kubernetes-backup
  description: Saves an encrypted backup of the etcd and the PKI of a Kubernetes cluster at kubernetes-backup-url
  steps:
    - {task: kubernetes-save-backup, one: true, delegate_to: *control-plane}
    - task: kubernetes-save-backup-others
      on: *labelled
      when: >-
        outputs.backup_machine == machine.name
        or (outputs.backup_cluster is defined and outputs.backup_cluster != machine.labels.kubernetes)
      at_once: 1
      delegate_to: *control-plane

- kind: workflow
  name: kubernetes-restore
  description: Brings a Kubernetes cluster back from a backup after all of its control planes were lost
  steps:
    - {workflow: kubernetes-preflight, params: {kubernetes-may-restore: true}}
    - {workflow: kubernetes-prepare, when: outputs.member == "no", at_once: all}
    - {task: kubernetes-load-backup, when: outputs.founder == machine.name}
    - {task: kubernetes-forget-lost, when: outputs.founder == machine.name}
    - {task: kubernetes-record, when: outputs.member == "yes"}
    - {task: kubernetes-reconnect, when: outputs.member == "yes" and outputs.role == "worker", at_once: 20}
    - workflow: kubernetes-grow
