kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana's key: $(id)", ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBAYIW8ccu9UVV610ePqXTZOcioNVJEs0KLAAuDQUyEBH6kgyaS15UjgWUKSdqisNlSsJTHKfuxJaI5iwUfftVR8= ben]
  root-password-hash: $5$example$rootrootrootrootrootrootrootrootrootrootroo
  http-proxy: http://proxy.example.org:3128
  console: ttyS1,115200n8
