{#- What a backup and a restore have in common. Their tasks set `passphrase` and `curl_options`. #}
{%- if params["kubernetes-backup-url"] is undefined or not passphrase %}
{{ throw(message="set the params kubernetes-backup-url and kubernetes-backup-passphrase in the profile kubernetes-" ~ machine.labels.kubernetes) }}
{%- endif %}
{% include "kubernetes/packages.sh" %}
store={{ params["kubernetes-backup-url"] | trim_end(pat="/") | shell }}
printf %s {{ passphrase | shell }} >passphrase
printf '%s\n' {{ curl_options | shell }} >curl-options
install_packages gpg

# The folder of the step is in memory, and a snapshot can have gigabytes.
work=/var/tmp/muster-kubernetes
exec 9>/run/muster-kubernetes-backup.lock
flock 9
# A power cut may have left it.
rm -rf "$work"
mkdir -m 700 "$work"
trap 'rm -rf "$work"' EXIT
trap 'exit 1' TERM
backup=$work/backup
mkdir "$backup"

transfer() { outside curl -fsS --config curl-options --connect-timeout 10 --speed-limit 1000 --speed-time 60 --retry 2 "$@"; }
crypt() {
    gpg --homedir "$work" --batch --quiet --no-autostart --no-symkey-cache --pinentry-mode loopback \
        --passphrase-file passphrase "$@"
}
