kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  install-disk: /dev/vda
  talos-config: |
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
    auto: stable
  http-proxy: http://proxy.example.org:3128
  proxy-credentials: {user: 'LAB\ana', password: "it's@$(odd|&%"}
  no-proxy: [.example.net, 198.51.100.0/24]
  answers-hook: my-answers
  ca-certificates: |
    -----BEGIN CERTIFICATE-----
    MIIBOjCB7aADAgECAhRAQRS9nM9pCdMlGXa+nQ3LnQqtizAFBgMrZXAwEjEQMA4G
    A1UEAwwHRXhhbXBsZTAgFw0yNzAxMDIyMDU2MzlaGA8yMTI2MTIwOTIwNTYzOVow
    EjEQMA4GA1UEAwwHRXhhbXBsZTAqMAUGAytlcAMhANUQnLfvJAWUQmKQO/kmc6b8
    QQCSyI9Nno1Co5cvc4jjo1MwUTAdBgNVHQ4EFgQUoNe9sC8VLRG1gjOb1kVaQwVC
    RqowHwYDVR0jBBgwFoAUoNe9sC8VLRG1gjOb1kVaQwVCRqowDwYDVR0TAQH/BAUw
    AwEB/zAFBgMrZXADQQBvly+GHN7ke2KGX2HLpsip6pKCBHFs8k75D9DjsN8MlQrF
    THyYV0yWy/mzJNF9IQhrrBxl1nF20W0crxvniDsI
    -----END CERTIFICATE-----
---
kind: template
name: my-answers
contents: |
  {apiVersion: v1alpha1, kind: KmsgLogConfig, name: site, url: "tcp://192.0.2.9:5140/"}
