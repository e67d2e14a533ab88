{"machine":{"env":{"no_proxy":"localhost,127.0.0.1,::1,.svc,.cluster.local,192.0.2.5,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,fc00::/7,198.51.100.10/24","https_proxy":"http://proxy.example.org:3128","http_proxy":"http://proxy.example.org:3128"},"install":{"disk":null,"diskSelector":{"wwid":"*.5002538e40a1b2c3"},"image":"registry.example.org/installer:v1.12.6"},"ca":{"crt":"MACHINE-CA"},"token":"MACHINE-TOKEN","type":"worker"},"cluster":{"ca":{"crt":"CLUSTER-CA"},"controlPlane":{"endpoint":"https://192.0.2.5:6443"},"token":"CLUSTER-TOKEN"},"version":"v1alpha1"}
---
{"searchDomains":{"domains":["example.org"]},"nameservers":[{"address":"192.0.2.53"}],"kind":"ResolverConfig","apiVersion":"v1alpha1"}
---
apiVersion: v1alpha1
kind: HostnameConfig
hostname: "m1.lab.example.org"
---
apiVersion: v1alpha1
kind: TimeSyncConfig
ntp: {servers: ["ntp1.example.org"]}
---
apiVersion: v1alpha1
kind: LinkAliasConfig
name: "nic-left"
selector: {match: 'mac(link.permanent_addr) == "52:54:00:00:00:01"'}
---
apiVersion: v1alpha1
kind: LinkConfig
name: "nic-left"
up: true
---
apiVersion: v1alpha1
kind: LinkConfig
name: "eno2"
up: true
---
apiVersion: v1alpha1
kind: BondConfig
name: "bond0"
up: true
links:
  - "nic-left"
  - "eno2"
hardwareAddr: "52:54:00:00:00:01"
bondMode: 802.3ad
miimon: 100
lacpRate: fast
updelay: 200
downdelay: 200
xmitHashPolicy: layer3+4
minLinks: 1
adSelect: count
failOverMac: none
primaryReselect: always
numPeerNotif: 2
---
apiVersion: v1alpha1
kind: DHCPv4Config
name: "bond0"
---
apiVersion: v1alpha1
kind: BridgeConfig
name: "br0"
up: true
links:
  - "storage"
stp: {enabled: true}
addresses: [{"address":"198.51.100.10/24"}]
routes:
  - {"metric":50,"gateway":"198.51.100.1"}
  - {"destination":"203.0.113.0/24"}
---
apiVersion: v1alpha1
kind: DHCPv6Config
name: "br0"
---
apiVersion: v1alpha1
kind: VLANConfig
name: "storage"
up: true
vlanID: 20
parent: "bond0"
