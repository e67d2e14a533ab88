# Removes the private keys and identities that packages have generated: every host on the boot network can read a medium, and all
# its machines would share them. Each machine makes its own. repair.sh sources this file.
# shellcheck disable=SC2016,SC2154 # Machines expand the commands. Shares variables with repair.sh.

# renew FILE COMMAND [SCRIPT]: removes a file, and adds the command that makes it as "$file" to a script in /etc/muster.
renew() {
    local script=/etc/muster/${3:-new-keys}
    [ -s "$1" ] && [ ! -L "$1" ] || return 0
    mkdir -p /etc/muster
    [ -e "$script" ] || cat >"$script" <<'SCRIPT'
# Makes the keys and identities that `muster media add` has removed from the image, unless they exist.
umask 077
status=0
# It is the same at each boot, also on a diskless machine.
uuid=$(sha256sum </etc/machine-id | sed -E 's/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/\1-\2-4\3-8\4-\5/')
# renew FILE OWNER MODE COMMAND
renew() {
    file=$1
    [ ! -s "$file" ] || return 0
    eval "$4" && chown "$2" "$file" && chmod "$3" "$file" || status=1
    ! command -v restorecon >/dev/null || restorecon -R "${file%/*}"
}
trap 'exit $status' EXIT
SCRIPT
    echo "renew $1 $(stat -c '%u:%g %a' "$1") '$2'" >>"$script"
    rm "$1"
    repaired "removed $1; each machine makes its own"
}

# renew_certificate KEY CERTIFICATE [COPY]: for one that is self-signed.
renew_certificate() {
    renew "$1" 'openssl req -x509 -newkey rsa:3072 -nodes -days 3650 -subj "/CN=$(uname -n)" -keyout "$file" -out '"$2 && chmod 644 $2${3:+ && cp -p $2 $3}"
}

renew_keys() {
    local type file name
    for type in dss rsa ecdsa ed25519; do
        renew /etc/dropbear/dropbear_${type}_host_key "dropbearkey -t $type"' -f "$file"'
        for file in /etc/dropbear/initramfs /etc/dropbear-initramfs; do
            renew $file/dropbear_${type}_host_key "dropbearkey -t $type"' -f "$file"' new-initramfs-keys
        done
    done
    [ ! -s /etc/munge/munge.key ] || echo "note: the machines of a Slurm cluster need one munge key; give it to them with \`write_files\` in the user data"
    renew /etc/munge/munge.key 'head -c 128 /dev/urandom >"$file"'
    renew /etc/ssl/private/ssl-cert-snakeoil.key 'make-ssl-cert generate-default-snakeoil --force-overwrite'
    renew_certificate /etc/pki/tls/private/localhost.key /etc/pki/tls/certs/localhost.crt
    renew_certificate /etc/pki/tls/private/postfix.key /etc/pki/tls/certs/postfix.pem
    renew_certificate /etc/pki/tls/private/sendmail.key /etc/pki/tls/certs/sendmail.pem
    renew_certificate /etc/mail/tls/sendmail-common.key /etc/mail/tls/sendmail-server.crt /etc/mail/tls/sendmail-client.crt
    renew_certificate /etc/pki/dovecot/private/dovecot.pem /etc/pki/dovecot/certs/dovecot.pem
    renew_certificate /etc/xrdp/key.pem /etc/xrdp/cert.pem
    renew /etc/xrdp/rsakeys.ini 'xrdp-keygen xrdp "$file"'
    for file in /etc/bind/rndc.key /etc/rndc.key; do renew $file 'rndc-confgen -a -c "$file"'; done
    for name in unbound nsd; do
        for type in server control; do renew /etc/$name/${name}_$type.key "rm -f /etc/$name/${name}_*.pem && $name-control-setup"; done
    done
}

renew_identities() {
    local authority
    if [ -f /etc/iscsi/initiatorname.iscsi ]; then
        authority=$(sed -En 's/^InitiatorName=(iqn\.[a-z0-9.-]+).*/\1/p' /etc/iscsi/initiatorname.iscsi | head -n 1)
        [ -z "$authority" ] || renew /etc/iscsi/initiatorname.iscsi "echo InitiatorName=$authority"':${uuid##*-} >"$file"'
    fi
    renew /etc/nvme/hostnqn 'echo nqn.2014-08.org.nvmexpress:uuid:$uuid >"$file"'
    renew /etc/nvme/hostid 'echo $uuid >"$file"'
}

# It runs before the services, and before cloud-init writes the files of the user data. It cannot wait for
# cloud-init-local.service, which in the RHEL family comes after sysinit.target.
add_key_service() {
    cat >"$units/muster-new-keys.service" <<'UNIT'
[Unit]
Description=Make the keys and identities of this machine
DefaultDependencies=no
After=local-fs.target systemd-random-seed.service
Before=sysinit.target cloud-init.service cloud-init-network.service iscsid.service iscsi-init.service nvmf-autoconnect.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh /etc/muster/new-keys

[Install]
WantedBy=sysinit.target
UNIT
    link_unit muster-new-keys.service
}

# small_files TEST…: searches all but what is public anyway: what packages put into /usr, and the tests of other software.
small_files() {
    find / \( -path /proc -o -path /usr/local/go -o -path '/usr/*' ! -path /usr/local ! -path '/usr/local/*' \
        -o \( -path '/opt/*' -o -path '/usr/local/*' \) \( -name test -o -name tests -o -name testdata \) \) -prune \
        -o -type f -size +0 -size -64k "$@"
}

# Finds keys in DER, and key stores with a key. Only files that begin like these formats are read whole.
binary_keys() {
    local file length='([0-7].|81..|82....)' pkcs=2a864886f70d01 sun=2b060104012a02
    # PKCS #1, PKCS #8 plain and encrypted, and SEC 1.
    local der="^30$length(02010002(8[12]|41)|02010[01]30..06|30${length}06..${pkcs}(05|0c01)|02010104[1-4].)"
    # PKCS #12 and Java's stores can also have only certificates.
    local stores="^30(80|$length)02010330.*${pkcs}0c0a010[12]|^(feedfeed|cececece).*${sun}1[13]01"
    small_files -print0 | xargs -0 -r awk '/^[0\316\376]/ { print FILENAME } { nextfile }' |
        while read -r file; do
            ! od -An -v -tx1 "$file" | tr -d ' \n' | grep -qE -e "$der" -e "$stores" || echo "$file"
        done
}

private_keys() {
    local formats='(-----BEGIN .*PRIVATE KEY( BLOCK)?-----|PuTTY-User-Key-File-|AGE-SECRET-KEY-1|(PrivateKey|private-key) *= *[A-Za-z0-9+/]{43}=)'
    small_files \( -name '*.keytab' -o -name secring.gpg -o -path '*/private-keys-v1.d/*' -o -path '/etc/wireguard/*priv*' \) -print
    small_files -print0 | xargs -0 -r grep -lE -e "^$formats"
    # Settings have keys also inside YAML and JSON. Elsewhere, such lines are mostly examples in programs and manuals.
    small_files -path '/etc/*' -print0 | xargs -0 -r grep -lE -e "^[^#]*$formats"
    binary_keys
}

repair_keys() {
    local file
    renew_keys
    renew_identities
    [ ! -e /etc/muster/new-keys ] || add_key_service
    [ -L /var/lib/dbus/machine-id ] || remove "the machine id" /var/lib/dbus/machine-id
    remove "keys and seeds that their programs make again" /var/lib/systemd/random-seed /var/lib/urandom/random-seed \
        /boot/loader/random-seed /boot/efi/loader/random-seed /var/lib/systemd/credential.secret /var/lib/NetworkManager/secret_key \
        /etc/cockpit/ws-certs.d/0-self-signed* /var/lib/fwupd/pki /var/lib/tang/*.jwk /var/db/tang/*.jwk /var/lib/sss/secrets/.secrets.mkey \
        /var/lib/sss/secrets/secrets.ldb /etc/salt/pki/minion/minion.pem /etc/salt/pki/minion/minion.pub /var/lib/tailscale/tailscaled.state \
        /etc/tinyssh/sshkeydir /var/lib/pcsd/pcsd.key /var/lib/pcsd/pcsd.crt /var/lib/rabbitmq/.erlang.cookie /etc/docker/key.json
    # MySQL makes its keys again only if its certificates are missing too.
    for file in ca ca-key server-cert server-key client-cert client-key private_key public_key; do
        remove "a key or certificate that MySQL makes again" /var/lib/mysql/$file.pem
    done
    remove "the DHCP leases of the builder" /var/lib/dhcp/dhclient*.leases /var/lib/dhclient/*.lease* /var/lib/NetworkManager/*.lease \
        /var/lib/dhcpcd/*
    # DKMS makes a new pair if the certificate is missing. Secure Boot needs the old one for the modules that are built already.
    remove "the key that signs kernel modules" /var/lib/dkms/mok.key /var/lib/shim-signed/mok/MOK.priv /etc/pki/akmods/private/*
    for file in /var/lib/dkms/mok.pub /var/lib/shim-signed/mok/MOK.der /etc/pki/akmods/certs/public_key.der; do
        [ ! -e $file ] || { mv $file $file.image && repaired "renamed $file to $file.image"; }
    done
    # An initramfs has copies of keys and identities. An install makes a new one, and diskless machines need none.
    remove "the initramfs of the builder" /boot/initrd.img-* /boot/initramfs-*.img /var/lib/kdump/initrd.img*
    private_keys 2>/proc/errors | sort -u |
        while read -r file; do
            grep -qxF -e "$file" /proc/allowed-keys ||
                fault "has the private key $file, which every host on the boot network could read; remove it, or add --allow-key $file"
        done
}
