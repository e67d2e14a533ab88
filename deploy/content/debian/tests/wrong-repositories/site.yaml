kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  repositories:
    - name: tools
      url: https://tools.example.net/$releasever
      suite: stable
      key: &key "-----BEGIN PGP PUBLIC KEY BLOCK-----\n\n-----END PGP PUBLIC KEY BLOCK-----"
    - {name: tools, url: "https://tools.example.net", suite: ./, components: [main], systems: [debian], key: *key}
