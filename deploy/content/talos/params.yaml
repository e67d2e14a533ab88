kind: param
name: talos-config
description: The text of a Talos machine configuration, such as worker.yaml or controlplane.yaml from `talosctl gen config`.
secure: true
schema:
  type: string
  examples:
    - |
      version: v1alpha1
      machine:
        type: worker
        token: MACHINE-TOKEN
        ca: {crt: MACHINE-CA}
        install: {disk: /dev/sda, image: "registry.example.org/installer:v1.12.6"}
      cluster:
        controlPlane: {endpoint: "https://192.0.2.5:6443"}
        token: CLUSTER-TOKEN
        ca: {crt: CLUSTER-CA}
      ---
      apiVersion: v1alpha1
      kind: HostnameConfig
      hostname: worker1
