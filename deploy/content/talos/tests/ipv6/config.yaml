{"machine":{"install":{"disk":"/dev/vda","diskSelector":null,"image":"registry.example.org/installer:v1.12.6"},"ca":{"crt":"MACHINE-CA"},"token":"MACHINE-TOKEN","type":"worker"},"cluster":{"ca":{"crt":"CLUSTER-CA"},"controlPlane":{"endpoint":"https://192.0.2.5:6443"},"token":"CLUSTER-TOKEN"},"version":"v1alpha1"}
---
apiVersion: v1alpha1
kind: HostnameConfig
hostname: "m1"
---
apiVersion: v1alpha1
kind: LinkAliasConfig
name: "nic-boot"
selector: {match: 'mac(link.permanent_addr) == "52:54:00:00:00:02"'}
---
apiVersion: v1alpha1
kind: LinkConfig
name: "nic-boot"
up: true
---
apiVersion: v1alpha1
kind: DHCPv6Config
name: "nic-boot"
