{"machine":{"env":{"no_proxy":"localhost,127.0.0.1,::1,.svc,.cluster.local,192.0.2.5,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,fc00::/7,.example.net,198.51.100.0/24","https_proxy":"http://LAB%5Cana:it%27s%40%24%28odd%7C%26%25@proxy.example.org:3128","http_proxy":"http://LAB%5Cana:it%27s%40%24%28odd%7C%26%25@proxy.example.org:3128"},"install":{"disk":"/dev/vda","diskSelector":null,"image":"registry.example.org/installer:v1.12.6"},"ca":{"crt":"MACHINE-CA"},"token":"MACHINE-TOKEN","type":"worker"},"cluster":{"ca":{"crt":"CLUSTER-CA"},"controlPlane":{"endpoint":"https://192.0.2.5:6443"},"token":"CLUSTER-TOKEN"},"version":"v1alpha1"}
---
apiVersion: v1alpha1
kind: HostnameConfig
hostname: "m1"
---
apiVersion: v1alpha1
kind: TrustedRootsConfig
name: muster
certificates: "-----BEGIN CERTIFICATE-----\nMIIBOjCB7aADAgECAhRAQRS9nM9pCdMlGXa+nQ3LnQqtizAFBgMrZXAwEjEQMA4G\nA1UEAwwHRXhhbXBsZTAgFw0yNzAxMDIyMDU2MzlaGA8yMTI2MTIwOTIwNTYzOVow\nEjEQMA4GA1UEAwwHRXhhbXBsZTAqMAUGAytlcAMhANUQnLfvJAWUQmKQO/kmc6b8\nQQCSyI9Nno1Co5cvc4jjo1MwUTAdBgNVHQ4EFgQUoNe9sC8VLRG1gjOb1kVaQwVC\nRqowHwYDVR0jBBgwFoAUoNe9sC8VLRG1gjOb1kVaQwVCRqowDwYDVR0TAQH/BAUw\nAwEB/zAFBgMrZXADQQBvly+GHN7ke2KGX2HLpsip6pKCBHFs8k75D9DjsN8MlQrF\nTHyYV0yWy/mzJNF9IQhrrBxl1nF20W0crxvniDsI\n-----END CERTIFICATE-----\n"
---
{"apiVersion":"v1alpha1","kind":"KmsgLogConfig","name":"site","url":"tcp://192.0.2.9:5140/"}
# Further documents are from the template "my-answers".
