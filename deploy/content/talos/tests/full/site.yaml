kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  install-disk: {wwn: "0x5002538E40A1B2C3"}
  domain: lab.example.org
  ntp-servers: [ntp1.example.org]
  http-proxy: http://proxy.example.org:3128
  network:
    ethernets:
      left: {match: {macaddress: "52:54:00:00:00:01"}}
      right: {match: {name: eno2}}
    bonds:
      bond0:
        interfaces: [left, right]
        dhcp4: true
        parameters: {mode: 802.3ad, lacp-rate: fast, transmit-hash-policy: layer3+4, up-delay: 200, down-delay: 200,
          min-links: 1, ad-select: count, fail-over-mac-policy: none, primary-reselect-policy: always, gratuitous-arp: 2}
    vlans:
      storage: {id: 20, link: bond0}
    bridges:
      br0:
        interfaces: [storage]
        addresses: [198.51.100.10/24]
        dhcp6: true
        routes: [{to: default, via: 198.51.100.1, metric: 50}, {to: 203.0.113.0/24, scope: link}]
        nameservers: {addresses: [192.0.2.53], search: [example.org]}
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
