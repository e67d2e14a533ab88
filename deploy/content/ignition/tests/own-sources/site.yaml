kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-early: my-script
  repositories:
    - name: flat
      url: https://tools.example.net/deb
      suite: ./
      key: &key "-----BEGIN PGP PUBLIC KEY BLOCK-----\nComment: it's $(odd\n%end\n-----END PGP PUBLIC KEY BLOCK-----"
    - {name: tools, url: "https://tools.example.net/rpm/$releasever", key: *key}
    - {name: other, url: "https://other.example.net", suite: stable, systems: [another-os], key: *key}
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
  {"ignition": {"version": "3.3.0"} }
---
kind: template
name: my-script
contents: "[ ! -e /files/early-fails ]"
