# What node/tests/content tries with every system, beside the examples of each param. SYSTEM stands for its name.

# Every machine has these params, unless it is a case in a folder.
base:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG base]

# The templates that the examples of the hooks name. A comment is valid in the language of every installer.
templates:
  site-layout: "# my layout\n"
  site-packages: "# my packages\n"
  site-network: "# my network\n"
  site-answers: "# my answers\n"
  site-script: "# my script\n"
  odd-script: ": <<'TEXT'\n%end\nEND\nEOF\n\" ` $( \\\nTEXT\n"

# What a param needs in order to have an effect. Its examples are also tried with this.
beside:
  admin-password-hash: [{admin-user: ops}]
  ssh_authorized_keys: [{admin-user: ops}]
  http-proxy: [{mirror: {SYSTEM: "http://packages.example.org/linux/"}}]
  proxy-credentials: [{http-proxy: "http://proxy.example.org:3128"}]
  install-interface:
    - network:
        ethernets:
          left: {match: {macaddress: "52:54:00:00:00:01"}}
          right: {match: {macaddress: "52:54:00:00:00:02"}}
        bonds:
          uplink: {interfaces: [left, right], parameters: {mode: active-backup, primary: right}, addresses: [192.0.2.10/24]}
        vlans:
          tagged: {id: 20, link: uplink, dhcp4: true}
    - network:
        ethernets:
          uplink: {match: {name: enp129s0f0np0}, dhcp4: true}
        vlans:
          tagged: {id: 20, link: uplink, addresses: [192.0.2.10/24]}
  # An empty text switches off what a profile has set.
  timezone:
    - {install-passphrase: "", registration: "", install-layout-hook: "", packages-hook: "", network-hook: "", install-late: "",
       answers-hook: "", install-early: "", proxy-credentials: "", ca-certificates: "", repositories: [],
       install-storage: []}
  install-passphrase:
    - {install-layout: lvm}
    - {install-storage: [{disks: {size: 480GB}, count: 2, raid: 1, volumes: [{mount: /, size: 50G}, {fs: swap, size: 8G}]}]}
    - {install-storage: [{disks: {size: 4TB}, count: 4, raid: 10, lvm: true, volumes: [{mount: /, size: 10%}, {mount: /srv}]}]}
    - {install-layout: raid1, install-disk: [{serial: S4EVNX0N}, /dev/sda]}

# Texts that would break each script and answer file in which they were not quoted.
odd:
  ssh_authorized_keys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG it's \" ` $( \\ #: {{ 1337 * 1337 }} &|; %end"]
  install-passphrase: "it's secret \" ` $( \\ # &|; MUSTER_DISK1 %s"
  registration: {organization: "it's our \" `", key: "its key $( \\ #"}
  install-early: odd-script
  install-late: odd-script
  keyboard: "no"

# Values that the schemas refuse.
wrong:
  install-disk: [sda, "/dev/sda; reboot", {}, {serial: ""}, {size: big}, {serial: A, size: 1TB}, {vendor: X}, [/dev/sda]]
  install-layout: [zfs]
  install-storage:
    - lvm
    - [{volumes: [{mount: /var}]}]
    - [{volumes: [{mount: /, size: big}]}]
    - [{volumes: [{mount: /}, {mount: "/a; reboot", size: 1G}]}]
    - [{volumes: [{mount: /, options: ["$(reboot)"]}]}]
    - [{disks: {vendor: X}, volumes: [{mount: /}]}]
    - [{disks: {size: 1TB}, raid: 5, count: 2, volumes: [{mount: /}]}]
  install-passphrase: [short, "two lines\nof text"]
  install-unlock:
    - {tang: [{url: "http://192.0.2.7"}]}
    - {tang: [{url: "http://192.0.2.7/$(reboot)", thumbprint: x100_1k6GPiDOaMlL3WbpCjHOy9ul1bSfdhI3M08wO0}]}
    - {tpm2: true}
  root-password-hash: [clear-text, $1$old$md5, $6$salt$cutcutcutcutcutcutcutcutcutcutcutcutcutcutcutcutcutcutcut]
  admin-password-hash: [clear-text]
  admin-user: [root, operator, two words]
  ssh_authorized_keys: [{ana: key}, [ssh-ed25519 AAAAC3Nz cut], "PuTTY-User-Key-File-3: ssh-ed25519"]
  timezone: ["UTC\n", ../etc]
  locale: [german]
  keyboard: [German]
  ntp-servers: [ntp.example.org, [a b]]
  mirror: ["http://example.org", {any: example.org}]
  http-proxy: ["http://ana:secret@proxy.example.org"]
  packages: [["%end"], [--force]]
  network:
    - {ethernets: {lan: {dhcp: true}}}
    - {ethernets: {lan: {dhcp4: true, dhcp4-overrides: {use-dsn: false}}}}
    - {ethernets: {lan: {dhcp4: true, emit-lldp: sometimes}}}
    - {ethernets: {ib0: {infiniband-mode: reliable}}}
    - {ethernets: {ib0: {match: {macaddress: "00:02:c9:03:00:31:78:f2"}}}}
    - {ethernets: {lan: {match: {macaddress: "52:54:00:00:00:01"}, gateway4: router}}}
    - {ethernets: {lan: {match: {macaddress: "52:54:00:00:00:01"}, addresses: [192.0.2.300/24]}}}
  install-interface: [two words]
  install-kernel-args: [$(reboot)]
  domain: [.org]
  console: [serial]
  kernel-args: [$(reboot), 'a="b']
  boot-order: [usb]
  registration: [{key: alone}, a-key]
  architecture: [sparc]
  secure-boot: ["yes"]
  install-agent: ["yes"]
  install-medium: [[7]]
  install-layout-hook: [[7]]
  packages-hook: [[7]]
  network-hook: [[7]]
  install-late: [[a list]]
  install-early: [[a list]]
  answers-hook: [[7]]
  proxy-credentials: ["ana:secret", {user: ana}, {user: ana, password: "two\nlines"}]
  ca-certificates: [ca.pem, [ca.pem]]
  repositories:
    - [{name: tools, url: "https://tools.example.org"}]
    - [{name: tools, url: "https://tools.example.org", key: "https://tools.example.org/key"}]
