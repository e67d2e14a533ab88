[common/report.sh]

hostname 'm1-rescue'
printf '127.0.0.1 localhost %s\n' "$(hostname)" >/etc/hosts
printf '%s\n' 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana'\''s key: $(id)
ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBAYIW8ccu9UVV610ePqXTZOcioNVJEs0KLAAuDQUyEBH6kgyaS15UjgWUKSdqisNlSsJTHKfuxJaI5iwUfftVR8= ben' >/root/.ssh/authorized_keys
printf 'Acquire::http::Proxy "%s";\n' 'http://proxy.example.org:3128' >/etc/apt/apt.conf.d/90proxy

key=$(ssh-keygen -l -f /etc/ssh/ssh_host_ed25519_key.pub | cut -d ' ' -f 2)
text="the rescue system is up: ssh root@$(hostname -I | cut -d ' ' -f 1), host key $key"
echo "MUSTER-RESCUE $text"
muster_report done "$text" && echo MUSTER-REPORTED
[common/secret.sh]
# The hash comes by HTTPS. The keys work without it, so a failure must not fail the boot.
(
    muster_report() { echo "MUSTER-RESCUE root has no password: $2" >&2; }
    hash=$(muster_secret root-password-hash) && echo "root:$hash" | chpasswd --encrypted
)
sh -c AGENT-START
