{"machine":{"kernel":{"modules":[{"name":"ib_ipoib"}]},"install":{"disk":"/dev/vda","diskSelector":null,"image":"registry.example.org/installer:v1.12.6"},"ca":{"crt":"MACHINE-CA"},"token":"MACHINE-TOKEN","type":"worker"},"cluster":{"ca":{"crt":"CLUSTER-CA"},"controlPlane":{"endpoint":"https://192.0.2.5:6443"},"token":"CLUSTER-TOKEN"},"version":"v1alpha1"}
---
apiVersion: v1alpha1
kind: HostnameConfig
hostname: "m1"
---
apiVersion: v1alpha1
kind: LinkConfig
name: "eno1"
up: true
---
apiVersion: v1alpha1
kind: DHCPv4Config
name: "eno1"
---
apiVersion: v1alpha1
kind: LinkConfig
name: "ibp1s0"
up: true
addresses: [{"address":"10.0.8.5/24"}]
