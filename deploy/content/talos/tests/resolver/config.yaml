{"machine":{"install":{"disk":null,"diskSelector":{"serial":"S4EVNX0N"},"image":"registry.example.org/installer:v1.12.6"},"ca":{"crt":"MACHINE-CA"},"token":"MACHINE-TOKEN","type":"worker"},"cluster":{"ca":{"crt":"CLUSTER-CA"},"controlPlane":{"endpoint":"https://192.0.2.5:6443"},"token":"CLUSTER-TOKEN"},"version":"v1alpha1"}
---
{"searchDomains":{"disableDefault":true,"domains":["example.org"]},"nameservers":[{"address":"192.0.2.53"}],"apiVersion":"v1alpha1","kind":"ResolverConfig"}
---
apiVersion: v1alpha1
kind: HostnameConfig
hostname: "m1"
---
apiVersion: v1alpha1
kind: LinkAliasConfig
name: "nic-lan"
selector: {match: 'mac(link.permanent_addr) == "52:54:00:00:00:01"'}
---
apiVersion: v1alpha1
kind: LinkConfig
name: "nic-lan"
up: true
---
apiVersion: v1alpha1
kind: DHCPv4Config
name: "nic-lan"
